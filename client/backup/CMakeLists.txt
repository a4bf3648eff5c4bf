# The files of backups.
starling_library(starling_backup_files
  SOURCES
    backup_file.cc
    directory.cc
    format.cc
    new_backup.cc
    partial_file.cc
    pruning.cc
    reading.cc
    removal_on_signal.cc
  DEPS starling_crdt lib::fmt lib::xxhash lib::zstd)

# The commands of kvctl that make and read backups.
target_sources(starling_cli PRIVATE
  backup_command.cc
  backup_commands.cc
  child_process.cc
  cluster_data.cc
  concurrent_values.cc
  conversion.cc
  file_copy.cc
  node_questions.cc
  record_loader.cc
  restore_command.cc
  restore_report.cc
  snapshot_copy.cc)
target_link_libraries(starling_cli PUBLIC starling_backup_files)
