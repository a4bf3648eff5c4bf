# The source archives that the build and the tests download. As a script, this puts one of them into a folder:
#
#   cmake -DSOURCE=redis -DFOLDER=build -P cmake/StarlingSources.cmake
#
# Each has its path in the pool of Debian and Ubuntu, its SHA-256, and the address of the same file at its authors.
set(source_lua l/lua5.1/lua5.1_5.1.5.orig.tar.gz
    2640fc56a795f29d28ef15e13c34a47e223960b0240e8cb0a82d9b0738695333 https://www.lua.org/ftp/lua-5.1.5.tar.gz)
set(source_bitop l/lua-bitop/lua-bitop_1.0.2.orig.tar.gz
    1207c9293dcd52eb9dca6538d1b87352bd510f4e760938f5048433f7f272ce99 https://bitop.luajit.org/download/LuaBitOp-1.0.2.tar.gz)
set(source_raft r/raft/raft_0.22.1.orig.tar.gz
    7e45b6f24f3671c9bfd5b146814493f87cb2e560712bd469c1f5969a4b94291a https://github.com/cowsql/raft/archive/v0.22.1.tar.gz)
set(source_redis r/redis/redis_7.0.15.orig.tar.gz
    4b1dc4ee6d622a09fff9c6777191209750fb5e5a725ef78ea012d6eef4c22982 https://github.com/redis/redis/archive/7.0.15.tar.gz)

# Tries each package source of apt, and then the authors. A failure is a message of this severity.
function(_starling_download file pool_path sha256 upstream severity)
  string(RANDOM suffix)
  set(partial ${file}.${suffix})
  execute_process(COMMAND apt-get indextargets --no-release-info --format "$(REPO_URI)pool/$(COMPONENT)"
                  OUTPUT_VARIABLE pools OUTPUT_STRIP_TRAILING_WHITESPACE)
  string(REPLACE "\n" ";" pools "${pools}")
  list(REMOVE_DUPLICATES pools)
  foreach(pool ${pools})
    execute_process(COMMAND /usr/lib/apt/apt-helper download-file ${pool}/${pool_path} ${partial} SHA256:${sha256}
                    RESULT_VARIABLE status OUTPUT_QUIET ERROR_QUIET)
    if(status EQUAL 0)
      file(RENAME ${partial} ${file})
      return()
    endif()
  endforeach()
  file(DOWNLOAD ${upstream} ${partial} STATUS status INACTIVITY_TIMEOUT 30)
  list(POP_FRONT status code reason)
  if(NOT code EQUAL 0)
    file(REMOVE ${partial})
    message(${severity} "${file} is missing: apt does not offer it, and ${upstream} fails with ${reason}. Save it under that name, "
                        "or set the environment variable STARLING_ARCHIVES to a folder that has it.")
    return()
  endif()
  file(RENAME ${partial} ${file})
endfunction()

# Sets `result` to the path of the checked archive in `folder`. If an OPTIONAL one is missing, it warns and sets nothing.
function(starling_source_archive result source folder)
  list(POP_FRONT source_${source} pool_path sha256 upstream)
  cmake_path(GET pool_path FILENAME name)
  cmake_path(ABSOLUTE_PATH folder)
  set(file ${folder}/${name})
  if(DEFINED ENV{STARLING_ARCHIVES} AND EXISTS $ENV{STARLING_ARCHIVES}/${name})
    file(COPY_FILE $ENV{STARLING_ARCHIVES}/${name} ${file} ONLY_IF_DIFFERENT)
  elseif(NOT EXISTS ${file} AND ARGN STREQUAL OPTIONAL)
    _starling_download(${file} ${pool_path} ${sha256} ${upstream} WARNING)
  elseif(NOT EXISTS ${file})
    _starling_download(${file} ${pool_path} ${sha256} ${upstream} FATAL_ERROR)
  endif()
  if(NOT EXISTS ${file})
    return()
  endif()
  file(SHA256 ${file} actual)
  if(NOT actual STREQUAL sha256)
    message(FATAL_ERROR "${file} is corrupt: its SHA-256 is not ${sha256}. Delete or replace it.")
  endif()
  set(${result} ${file} PARENT_SCOPE)
endfunction()

if(CMAKE_SCRIPT_MODE_FILE)
  starling_source_archive(archive ${SOURCE} ${FOLDER})
endif()
