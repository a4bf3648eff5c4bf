# The values of Redis in the form of dump files, for imports and for RESTORE.
starling_library(starling_rdb
  SOURCES
    hash_template.cc
    input.cc
    json_cbor.cc
    packed_values.cc
    payload.cc
    stream_value.cc
    value.cc
  DEPS starling_crdt)
