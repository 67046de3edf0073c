cairn_test(kv_backup_test
  SOURCES backup_schedule_test.cc backup_test.cc restore_store_test.cc restored_directory_test.cc
  DEPS cairn_memory_store cairn_apply cairn_backup cairn_replica
  PCH grpc)
cairn_fuzzer(backup_name_fuzzer SOURCES backup_name_fuzzer.cc DEPS cairn_base absl::time PCH grpc)
