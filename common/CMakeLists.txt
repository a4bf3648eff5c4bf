# Encodings and glob patterns. The client library uses only the headers that have no source file.
starling_library(starling_text
  SOURCES
    text/base64.cc
    text/glob.cc
    text/nearest.cc
  DEPS lib::openssl)

starling_library(starling_file
  SOURCES
    file/atomic_file.cc)

add_subdirectory(tls)
