cairn_test(kv_datadir_test
  SOURCES checksummed_file_test.cc data_directory_test.cc former_member_test.cc repair_files_test.cc seen_peers_test.cc
          storage_guard_test.cc
  DEPS cairn_maintenance cairn_apply cairn_replica cairn_memory_store cairn_sim_disk
  PCH grpc)
cairn_fuzzer(repair_files_fuzzer SOURCES repair_files_fuzzer.cc DEPS cairn_maintenance cairn_sim_disk PCH grpc)
