# TLS without sockets, for the server and the clients.
starling_library(starling_tls
  SOURCES
    certificate.cc
    channel.cc
    context.cc
    password.cc
  DEPS lib::openssl)
