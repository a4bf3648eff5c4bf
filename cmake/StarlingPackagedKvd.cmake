# CPack runs this before it packs the staged files. `-D CPACK_STARLING_KVD=PATH` replaces kvd by that program, for example
# by the one of `./dev optimize`.
if(CPACK_STARLING_KVD)
  file(GLOB_RECURSE staged ${CPACK_TEMPORARY_DIRECTORY}/*)
  list(FILTER staged INCLUDE REGEX "/bin/kvd$")
  if(NOT staged)
    message(FATAL_ERROR "there is no kvd to replace in ${CPACK_TEMPORARY_DIRECTORY}; `./dev package` builds it first")
  endif()
  execute_process(COMMAND strip -o ${staged} ${CPACK_STARLING_KVD} COMMAND_ERROR_IS_FATAL ANY)
endif()
