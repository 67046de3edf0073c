cairn_test(kv_archive_test
  SOURCES archive_test.cc archiver_test.cc format_test.cc loss_test.cc simulation_test.cc time_test.cc
  DEPS cairn_memory_store cairn_apply cairn_archive
  PCH grpc)
cairn_fuzzer(archive_fuzzer SOURCES archive_fuzzer.cc DEPS cairn_archive PCH grpc)
