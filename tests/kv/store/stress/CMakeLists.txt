cairn_test(kv_store_stress_test
  SOURCES damage_test.cc disk_errors_test.cc faulty_disk.cc long_compaction_test.cc member.cc model.cc removal_test.cc
          space_test.cc stress_test.cc
  DEPS cairn_memory_store cairn_apply
  PCH grpc
  TIMEOUT 600)
