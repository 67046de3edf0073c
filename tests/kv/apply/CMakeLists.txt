cairn_test(kv_apply_test
  SOURCES alarm_test.cc command_keys_test.cc command_table_test.cc compaction_test.cc determinism_test.cc digest_test.cc
          divergence_detector_test.cc history_test.cc huge_request_test.cc install_crash_test.cc lease_crash_test.cc lease_test.cc
          membership_test.cc model_test.cc prefix_quota_test.cc put_test.cc range_count_test.cc range_cursor_test.cc range_test.cc
          revision_test.cc session_test.cc snapshot_test.cc stamps_test.cc state_machine_test.cc txn_test.cc validate_test.cc
  DEPS cairn_memory_store cairn_apply
  PCH grpc
  TIMEOUT 600)
