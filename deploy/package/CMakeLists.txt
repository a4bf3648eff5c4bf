# The files around the programs: manual pages, completions, the service and its configuration. `./dev package` makes
# packages of them and of the programs (cmake/StarlingPackages.cmake).

starling_executable(package_texts SOURCES texts.cc DEPS starling_cli starling_config)
target_compile_definitions(package_texts PRIVATE STARLING_VERSION="${PROJECT_VERSION}")

set(files ${CMAKE_CURRENT_BINARY_DIR}/files)
set(help)
if(TARGET kvbench)
  set(help ${CMAKE_CURRENT_BINARY_DIR}/kvbench.help)
  add_custom_command(OUTPUT ${help} COMMAND kvbench --help-all > ${help} DEPENDS kvbench VERBATIM)
endif()
add_custom_command(OUTPUT ${files}/complete
  COMMAND package_texts ${files}/share ${help}
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/make_docs ${files} ${PROJECT_VERSION} ${PROJECT_BINARY_DIR}
  COMMAND ${CMAKE_COMMAND} -E touch ${files}/complete
  DEPENDS package_texts make_docs ../../NOTICE debian/copyright debian/lintian-overrides debian/maintainer ${help} VERBATIM)
add_custom_target(package_files ALL DEPENDS ${files}/complete)

# An installation has what the build made, so all of this is optional.
foreach(program kvd kvctl kvbench)
  if(TARGET ${program})
    install(TARGETS ${program} RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT server OPTIONAL)
  endif()
endforeach()
install(DIRECTORY ${files}/share/ DESTINATION ${CMAKE_INSTALL_DATADIR} COMPONENT server OPTIONAL)
install(DIRECTORY ${files}/dev/share/ DESTINATION ${CMAKE_INSTALL_DATADIR} COMPONENT client OPTIONAL)
install(CODE "set(packaging \"${CMAKE_CURRENT_SOURCE_DIR}\")\nset(scratch \"${CMAKE_CURRENT_BINARY_DIR}\")" COMPONENT server)
install(SCRIPT install_service.cmake COMPONENT server)
