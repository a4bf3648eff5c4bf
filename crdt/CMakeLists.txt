# Pure values. New .cc files are named here; headers need no mention.
starling_library(starling_crdt
  SOURCES
    bitmap.cc
    cell.cc
    cell_key.cc
    coded_symbols.cc
    deadline.cc
    digest.cc
    dotted_cell.cc
    entry.cc
    entry_parser.cc
    entry_writer.cc
    hybrid_clock.cc
    hyperloglog.cc
    list.cc
    nearest.cc
    object_record.cc
    origin_stream.cc
    origin_totals.cc
    run.cc
    sorted_set.cc
    state_join.cc
    stream.cc
    stream_group.cc
    string.cc
    version_vector.cc
  DEPS lib::boost lib::xxhash)
