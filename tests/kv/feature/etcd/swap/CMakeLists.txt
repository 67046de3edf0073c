cairn_test(kv_swap_test
  SOURCES agreement_test.cc comparison_test.cc etcd_log_test.cc etcd_members_test.cc replay_test.cc
  DEPS cairn_backup
  PCH grpc)
