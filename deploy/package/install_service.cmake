# Installs the configuration file and the units of systemd, with the paths of this installation.
set(prefix "${CMAKE_INSTALL_PREFIX}")
if(prefix STREQUAL "/usr")  # a package of the distribution
  set(etc /etc)
  set(units /lib/systemd/system)
else()
  set(etc "${prefix}/etc")
  set(units "${prefix}/lib/systemd/system")
endif()

if(EXISTS "$ENV{DESTDIR}${etc}/starling/kvd.toml")
  message(STATUS "Kept: $ENV{DESTDIR}${etc}/starling/kvd.toml")
else()
  file(INSTALL DESTINATION "${etc}/starling" TYPE FILE FILES "${packaging}/kvd.toml")
endif()
foreach(name kvctl-backup.service kvctl-backup.timer kvd.service kvd@.service kvctl-mirror.service kvctl-verify.service
    kvctl-verify.timer)
  file(READ "${packaging}/${name}" unit)
  string(REPLACE "/usr/bin/kv" "${prefix}/bin/kv" unit "${unit}")
  string(REPLACE "/etc/starling" "${etc}/starling" unit "${unit}")
  file(WRITE "${scratch}/${name}" "${unit}")
  file(INSTALL DESTINATION "${units}" TYPE FILE FILES "${scratch}/${name}")
endforeach()
