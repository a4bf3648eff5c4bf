# starling_lua: Lua 5.1 with our patch (decision 0045), and LuaBitOp.
include(StarlingSources)
set(lua_root ${PROJECT_BINARY_DIR}/lua)
set(lua_hooks ${PROJECT_SOURCE_DIR}/server/scripts/lua)

set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${lua_hooks}/hooks.patch)
if(${lua_hooks}/hooks.patch IS_NEWER_THAN ${lua_root}/complete OR ${CMAKE_CURRENT_LIST_FILE} IS_NEWER_THAN ${lua_root}/complete)
  file(REMOVE_RECURSE ${lua_root})
  foreach(source lua bitop)
    starling_source_archive(archive ${source} ${PROJECT_BINARY_DIR})
    file(ARCHIVE_EXTRACT INPUT ${archive} DESTINATION ${lua_root} TOUCH)
  endforeach()
  execute_process(COMMAND ${STARLING_patch_PROGRAM} --batch --silent -p1 -d ${lua_root}/lua-5.1.5 -i ${lua_hooks}/hooks.patch
                  COMMAND_ERROR_IS_FATAL ANY)
  file(TOUCH ${lua_root}/complete)
endif()

file(GLOB lua_sources ${lua_root}/lua-5.1.5/src/l*.c ${lua_root}/LuaBitOp-1.0.2/bit.c)
list(FILTER lua_sources EXCLUDE REGEX "/luac?\\.c$")  # the programs
# As C++, an error unwinds the stack, and destructors run. Like other libraries, Lua gets no warnings and no sanitizers.
set_source_files_properties(${lua_sources} PROPERTIES LANGUAGE CXX
                            COMPILE_OPTIONS "-w;-O2;-fstack-protector-strong;-fno-sanitize=all")
starling_library(starling_lua SOURCES ${lua_sources} ${lua_hooks}/hooks.cc ${lua_hooks}/undo_log.cc DEPS lib::xxhash)
set_target_properties(starling_lua PROPERTIES UNITY_BUILD OFF)
target_include_directories(starling_lua SYSTEM BEFORE PUBLIC ${lua_root}/lua-5.1.5/src ${lua_root}/lua-5.1.5/etc)
target_compile_definitions(starling_lua PRIVATE LUA_USE_POSIX)
