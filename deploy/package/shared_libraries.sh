# shellcheck shell=bash
# For the tarball and the image, which bring their shared libraries.

# libraries_of PROGRAM...: their paths, with the loader.
libraries_of() { ldd "$@" | sed -nE 's,.*\s(/.+) \(0x.*,\1,p' | sort -u; }

# packages_of LIBRARY...: the Debian packages. dpkg may know a file below /lib or below /usr/lib.
packages_of() { realpath "$@" | sed -E 's,^(/usr)?,*,' | xargs dpkg --search | sed -n 's/^\([^ ]*\): .*/\1/p' | sort -u; }
