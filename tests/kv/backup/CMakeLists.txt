cairn_test(kv_backup_test
  SOURCES backup_test.cc restore_store_test.cc
  DEPS cairn_memory_store cairn_apply cairn_backup
  PCH grpc)
cairn_reads_source_tree(backup_test.cc)
