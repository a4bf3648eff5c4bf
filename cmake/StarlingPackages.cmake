# The packages that `./dev package` makes with CPack: starling and starling-dev for Debian.
set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_NAME starling)
set(CPACK_PACKAGE_VENDOR Starling)
file(STRINGS ${PROJECT_SOURCE_DIR}/deploy/package/debian/maintainer CPACK_PACKAGE_CONTACT)
set(CPACK_SET_DESTDIR ON)  # /etc is outside of the prefix
set(CPACK_INSTALL_PREFIX /usr)
set(CPACK_STRIP_FILES ON)
set(CPACK_COMPONENTS_ALL server client)
set(CPACK_PRE_BUILD_SCRIPTS ${CMAKE_CURRENT_LIST_DIR}/StarlingPackagedKvd.cmake)

set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_ENABLE_COMPONENT_DEPENDS OFF)
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
set(debian ${PROJECT_SOURCE_DIR}/deploy/package/debian)

set(CPACK_DEBIAN_SERVER_PACKAGE_NAME starling)
set(CPACK_DEBIAN_SERVER_PACKAGE_SECTION database)
set(CPACK_DEBIAN_SERVER_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_SERVER_PACKAGE_DEPENDS "adduser, procps")  # /bin/kill of the unit
set(CPACK_DEBIAN_SERVER_PACKAGE_SUGGESTS redis-tools)
set(CPACK_DEBIAN_SERVER_PACKAGE_CONTROL_EXTRA
    ${debian}/conffiles ${debian}/postinst ${debian}/postrm ${debian}/prerm)
set(CPACK_DEBIAN_SERVER_DESCRIPTION "replicated key-value store that speaks the Redis protocol
Starling is an active-active database: every node takes writes, even while
the nodes cannot reach each other, and their data merges when they reconnect.
The package has the server kvd, the command line kvctl and the benchmark
kvbench.")

set(CPACK_DEBIAN_CLIENT_PACKAGE_NAME starling-dev)
set(CPACK_DEBIAN_CLIENT_PACKAGE_SECTION libdevel)
set(CPACK_DEBIAN_CLIENT_PACKAGE_DEPENDS "libasio-dev, libboost1.81-dev | libboost-dev, libcapnp-dev, libssl-dev, libxxhash-dev")
set(CPACK_DEBIAN_CLIENT_DESCRIPTION "C++ client library of Starling
The static library and its headers, for programs that connect to nodes of
Starling, a replicated key-value store. CMake finds it by
find_package(starling CONFIG), pkg-config by the name starling.")
include(CPack)
