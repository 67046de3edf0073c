cairn_test(kv_store_stress_test
  SOURCES damage_test.cc disk_errors_test.cc faulty_disk.cc faulty_file_system.cc member.cc model.cc stress_test.cc
          long_compaction_test.cc removal_test.cc space_test.cc unsynced_changes.cc workload.cc
  DEPS cairn_memory_store cairn_apply
  PCH grpc
  TIMEOUT 600)
