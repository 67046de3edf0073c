cairn_test(kv_space_test
  SOURCES auto_compaction_test.cc backend_quota_test.cc disk_monitor_test.cc disk_reporter_test.cc
          expiry_claims_test.cc space_account_test.cc
  DEPS cairn_apply
  PCH grpc)
