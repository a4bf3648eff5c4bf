# Third-party libraries as the system installs them. Each becomes one imported target, lib::NAME.
# They are linked statically where the system offers that, so that kvd needs little beyond glibc.
# The installed package uses this file too: it asks only for what starling::client needs.

# _starling_import(NAME "Title and minimum version" HEADER file ...) adds the title to `missing` if the library is absent or too old.
#   VERSION macro number  the least value of a macro in that header
#   ARCHIVES              static libraries, or shared ones where there are none
#   IF_FOUND              the same, for those that only some builds of the library need
#   SHARED                shared libraries
function(_starling_import name title)
  if(TARGET lib::${name} OR NOT name IN_LIST wanted)
    return()
  endif()
  cmake_parse_arguments(PARSE_ARGV 2 arg "" "HEADER" "VERSION;ARCHIVES;IF_FOUND;SHARED;DEPS;DEFINES")
  set(problem)
  set(files)
  foreach(library ${arg_ARCHIVES} ${arg_IF_FOUND} ${arg_SHARED})
    set(names ${library})
    if(NOT library IN_LIST arg_SHARED)
      list(PREPEND names lib${library}.a)
    endif()
    find_library(STARLING_${library}_FILE NAMES ${names} NAMES_PER_DIR)  # an earlier prefix wins, as for the header
    mark_as_advanced(STARLING_${library}_FILE)
    if(STARLING_${library}_FILE)
      list(APPEND files ${STARLING_${library}_FILE})
    elseif(NOT library IN_LIST arg_IF_FOUND)
      set(problem "no library ${library}")
    endif()
  endforeach()
  find_path(STARLING_${name}_INCLUDE ${arg_HEADER})
  mark_as_advanced(STARLING_${name}_INCLUDE)
  set(header ${STARLING_${name}_INCLUDE}/${arg_HEADER})
  if(NOT EXISTS ${header})
    set(problem "no header ${arg_HEADER}")
  elseif(arg_VERSION)
    list(POP_FRONT arg_VERSION macro least)
    file(STRINGS ${header} definition REGEX "define +${macro} ")
    if(definition MATCHES "${macro} +([0-9]+)" AND CMAKE_MATCH_1 LESS least)
      set(problem "${header} is too old")
    endif()
  endif()
  if(problem)
    unset(STARLING_${name}_INCLUDE CACHE)
    foreach(library ${arg_ARCHIVES} ${arg_SHARED})
      unset(STARLING_${library}_FILE CACHE)
    endforeach()
    set(missing "${missing}  ${title} or later: ${problem}\n" PARENT_SCOPE)
    return()
  endif()
  add_library(lib::${name} INTERFACE IMPORTED GLOBAL)
  target_include_directories(lib::${name} INTERFACE ${STARLING_${name}_INCLUDE})
  target_link_libraries(lib::${name} INTERFACE ${files} ${arg_DEPS})
  target_compile_definitions(lib::${name} INTERFACE ${arg_DEFINES})
endfunction()

# starling_find_libraries(capnp asio PROGRAMS patch) makes lib::capnp and lib::asio, and sets STARLING_patch_PROGRAM.
# One error lists everything that is missing.
function(starling_find_libraries)
  cmake_parse_arguments(PARSE_ARGV 0 arg "" "" "PROGRAMS")
  set(wanted ${arg_UNPARSED_ARGUMENTS})
  set(missing "")
  find_package(Threads REQUIRED GLOBAL)

  # Asio 1.22 does not recognise the coroutines of newer clang versions by itself. Whether it uses std::aligned_alloc
  # depends on what a file includes before it, so two files could allocate and free a coroutine in different ways.
  _starling_import(asio "Asio (standalone) 1.22" HEADER asio/version.hpp VERSION ASIO_VERSION 102200 DEPS Threads::Threads
                   DEFINES ASIO_NO_DEPRECATED ASIO_DISABLE_STD_ALIGNED_ALLOC
                   $<$<CXX_COMPILER_ID:Clang>:ASIO_HAS_CO_AWAIT> $<$<CXX_COMPILER_ID:Clang>:ASIO_HAS_STD_COROUTINE>)
  _starling_import(benchmark "Google Benchmark 1.7" HEADER benchmark/benchmark.h ARCHIVES benchmark DEPS Threads::Threads)
  _starling_import(boost "Boost.Container 1.74" HEADER boost/version.hpp VERSION BOOST_VERSION 107400)
  _starling_import(boost_unordered "Boost.Unordered 1.81" HEADER boost/unordered/unordered_flat_set.hpp)
  _starling_import(capnp "Cap'n Proto 0.9" HEADER capnp/message.h ARCHIVES capnp kj DEPS Threads::Threads)
  _starling_import(cli11 "CLI11 2.1" HEADER CLI/Version.hpp VERSION CLI11_VERSION_MAJOR 2)
  _starling_import(curl "libcurl 7.84" HEADER curl/curl.h SHARED curl)
  _starling_import(doctest "doctest 2.4" HEADER doctest/doctest.h DEFINES DOCTEST_CONFIG_SUPER_FAST_ASSERTS)
  _starling_import(edit "libedit 3.1" HEADER editline/readline.h ARCHIVES edit IF_FOUND bsd md tinfo)
  _starling_import(fmt "fmt 9" HEADER fmt/core.h VERSION FMT_VERSION 90000 DEFINES FMT_HEADER_ONLY)
  _starling_import(gnutls "GnuTLS 3.7" HEADER gnutls/gnutls.h SHARED gnutls)
  _starling_import(json "nlohmann JSON 3.11" HEADER nlohmann/json.hpp)
  _starling_import(microhttpd "libmicrohttpd 0.9.75" HEADER microhttpd.h ARCHIVES microhttpd DEPS lib::gnutls Threads::Threads)
  _starling_import(mimalloc "mimalloc 2.0.9" HEADER mimalloc.h VERSION MI_MALLOC_VERSION 209 SHARED mimalloc)  # replaces malloc
  _starling_import(mosquitto "libmosquitto 2.0" HEADER mosquitto.h VERSION LIBMOSQUITTO_MAJOR 2 SHARED mosquitto)
  # Shared, like GnuTLS, so that the distribution's security updates reach the programs.
  _starling_import(openssl "OpenSSL 3.0" HEADER openssl/provider.h SHARED ssl crypto)
  _starling_import(pcre2 "PCRE2 10.42" HEADER pcre2.h ARCHIVES pcre2-8)
  _starling_import(pegtl "PEGTL 3.2" HEADER tao/pegtl.hpp)
  _starling_import(rapidcheck "RapidCheck 2020" HEADER rapidcheck.h ARCHIVES rapidcheck)
  _starling_import(rocksdb "RocksDB 7.8" HEADER rocksdb/version.h VERSION ROCKSDB_MAJOR 7 ARCHIVES rocksdb lz4 zstd
                   IF_FOUND snappy z bz2 gflags uring DEPS Threads::Threads ${CMAKE_DL_LIBS})
  _starling_import(spdlog "spdlog 1.10" HEADER spdlog/spdlog.h DEPS lib::fmt Threads::Threads DEFINES SPDLOG_FMT_EXTERNAL)
  _starling_import(toml "toml++ 3.3" HEADER toml++/toml.h)
  _starling_import(xxhash "xxHash 0.8" HEADER xxhash.h ARCHIVES xxhash)
  _starling_import(zlib "zlib 1.2" HEADER zlib.h ARCHIVES z)
  _starling_import(zstd "zstd 1.5" HEADER zstd.h ARCHIVES zstd)

  if(chart_js IN_LIST wanted)
    find_file(STARLING_CHART_JS chart.min.js PATHS ${CMAKE_PREFIX_PATH} ${CMAKE_SYSTEM_PREFIX_PATH} PATH_SUFFIXES share/javascript/chart.js)
    if(NOT STARLING_CHART_JS)
      string(APPEND missing "  Chart.js 3.9: no file share/javascript/chart.js/chart.min.js; STARLING_CHART_JS may name it\n")
    endif()
  endif()

  foreach(program ${arg_PROGRAMS})
    find_program(STARLING_${program}_PROGRAM ${program})
    if(NOT STARLING_${program}_PROGRAM)
      string(APPEND missing "  the program ${program}\n")
    endif()
  endforeach()
  if(missing)
    message(FATAL_ERROR "Starling needs:\n${missing}Install them with their headers, or name their prefix in CMAKE_PREFIX_PATH. "
                        "With apt, `./dev deps build` installs them.")
  endif()
endfunction()
