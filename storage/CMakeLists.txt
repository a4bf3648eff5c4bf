# The interface, the log and other files, and the store on disk. Only starling_rocksdb uses RocksDB.
starling_library(starling_storage
  SOURCES
    expanded_snapshot.cc
    key_row.cc
  DEPS starling_crdt)

starling_library(starling_disk
  SOURCES
    disk/errors.cc
    disk/facts.cc
    disk/folder_exchange.cc
    disk/log_segment.cc
    disk/page_writer.cc
    disk/position_file.cc
    disk/scratch_folder.cc
    disk/segment_log.cc
    disk/segment_log_reading.cc
    disk/segment_log_recovery.cc
    disk/small_file.cc
  DEPS starling_storage starling_file lib::xxhash lib::fmt)

starling_library(starling_rocksdb
  SOURCES
    rocksdb/background_errors.cc
    rocksdb/ballast.cc
    rocksdb/checkpoint_file.cc
    rocksdb/compaction_room.cc
    rocksdb/compaction_trigger.cc
    rocksdb/dead_bytes.cc
    rocksdb/directory.cc
    rocksdb/errors.cc
    rocksdb/files/file_checks.cc
    rocksdb/files/manifest_guard.cc
    rocksdb/files/table_reads.cc
    rocksdb/free_space.cc
    rocksdb/full_compaction.cc
    rocksdb/incoming_folder.cc
    rocksdb/object_prefix.cc
    rocksdb/rocksdb_store.cc
    rocksdb/sorted_side_file.cc
    rocksdb/state_database.cc
    rocksdb/state_folder.cc
    rocksdb/state_reader.cc
    rocksdb/state_replacement.cc
    rocksdb/state_snapshot.cc
    rocksdb/warning_log.cc
  DEPS starling_disk lib::rocksdb lib::fmt)
