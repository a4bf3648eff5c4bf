# lib::lua: Debian's source of Lua 5.1 with Debian's patches and ours (decision 0045). The public headers stay those of
# liblua5.1-0-dev.
set(lua_archives ${PROJECT_BINARY_DIR})
if(DEFINED ENV{STARLING_LUA_ARCHIVES})
  get_filename_component(lua_archives $ENV{STARLING_LUA_ARCHIVES} ABSOLUTE)
endif()
set(lua_root ${PROJECT_BINARY_DIR}/lua)
set(lua_hooks ${PROJECT_SOURCE_DIR}/server/scripts/lua)

# Tries each package source that apt is configured for.
function(_starling_download_lua name sha256)
  execute_process(COMMAND apt-get indextargets --no-release-info --format "$(REPO_URI)pool/$(COMPONENT)"
                  OUTPUT_VARIABLE pools OUTPUT_STRIP_TRAILING_WHITESPACE)
  string(REPLACE "\n" ";" pools "${pools}")
  list(REMOVE_DUPLICATES pools)
  set(errors)
  foreach(pool ${pools})
    execute_process(COMMAND /usr/lib/apt/apt-helper download-file ${pool}/l/lua5.1/${name} ${lua_root}/${name} SHA256:${sha256}
                    RESULT_VARIABLE status OUTPUT_QUIET ERROR_VARIABLE error)
    if(status EQUAL 0)
      file(COPY ${lua_root}/${name} DESTINATION ${lua_archives})
      return()
    endif()
    string(APPEND errors "${error}")
  endforeach()
  message(FATAL_ERROR "${name} is not in ${lua_archives}, and apt cannot download it. Copy this file of Debian's source package "
                      "lua5.1 there, or set the environment variable STARLING_LUA_ARCHIVES to a folder that has it.\n${errors}")
endfunction()

function(_starling_unpack_lua name sha256)
  if(NOT EXISTS ${lua_archives}/${name})
    _starling_download_lua(${name} ${sha256})
  endif()
  file(SHA256 ${lua_archives}/${name} actual)
  if(NOT actual STREQUAL sha256)
    message(FATAL_ERROR "${lua_archives}/${name} is corrupt: its SHA-256 is not ${sha256}. Delete or replace it.")
  endif()
  file(ARCHIVE_EXTRACT INPUT ${lua_archives}/${name} DESTINATION ${lua_root} TOUCH)
endfunction()

set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${lua_hooks}/hooks.patch)
if(${lua_hooks}/hooks.patch IS_NEWER_THAN ${lua_root}/complete OR ${CMAKE_CURRENT_LIST_FILE} IS_NEWER_THAN ${lua_root}/complete)
  find_program(STARLING_PATCH patch REQUIRED)
  file(REMOVE_RECURSE ${lua_root})
  file(MAKE_DIRECTORY ${lua_root})
  _starling_unpack_lua(lua5.1_5.1.5.orig.tar.gz 2640fc56a795f29d28ef15e13c34a47e223960b0240e8cb0a82d9b0738695333)
  _starling_unpack_lua(lua5.1_5.1.5-9.debian.tar.xz c39fc17b2ce09aa17771af49b9f40465a2458913ff2e25ff967fe32aada0737f)
  file(STRINGS ${lua_root}/debian/patches/series patches)
  list(TRANSFORM patches PREPEND ${lua_root}/debian/patches/)
  foreach(patch ${patches} ${lua_hooks}/hooks.patch)
    execute_process(COMMAND ${STARLING_PATCH} --batch --silent -p1 -d ${lua_root}/lua-5.1.5 -i ${patch} COMMAND_ERROR_IS_FATAL ANY)
  endforeach()
  file(TOUCH ${lua_root}/complete)
endif()

file(GLOB lua_sources ${lua_root}/lua-5.1.5/src/l*.c)
list(FILTER lua_sources EXCLUDE REGEX "/luac?\\.c$")  # the programs
# As C++, an error unwinds the stack, and destructors run. Like other libraries, Lua gets no warnings and no sanitizers.
set_source_files_properties(${lua_sources} PROPERTIES LANGUAGE CXX
                            COMPILE_OPTIONS "-w;-O2;-fstack-protector-strong;-fno-sanitize=all")
starling_library(starling_lua SOURCES ${lua_sources} ${lua_hooks}/hooks.cc ${lua_hooks}/undo_log.cc DEPS lib::xxhash)
set_target_properties(starling_lua PROPERTIES UNITY_BUILD OFF)
target_include_directories(starling_lua SYSTEM PRIVATE ${lua_root}/lua-5.1.5/src)
target_compile_definitions(starling_lua PRIVATE LUA_USE_POSIX DEB_HOST_MULTIARCH="")
_starling_import(lua HEADER lua5.1/lua.hpp DEPS starling_lua)
