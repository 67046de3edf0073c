cairn_library(cairn_backup
  SOURCES backup_directory.cc backup_format.cc backup_reader.cc backup_schedule.cc backup_source.cc
          directory_target.cc restore_store.cc restored_directory.cc sha256.cc
  DEPS cairn_datadir cairn_object_files cairn_proto_backup OpenSSL::Crypto absl::strings absl::synchronization absl::time
  PCH grpc)
