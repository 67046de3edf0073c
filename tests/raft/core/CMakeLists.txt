cairn_library(raft_core_test_cluster SOURCES test_member.cc test_cluster.cc DEPS cairn_core)
cairn_test(raft_core_test
  SOURCES core_state_test.cc core_test.cc log_view_test.cc member_config_test.cc progress_test.cc quorum_test.cc
          read_queue_test.cc write_tracker_test.cc
  DEPS cairn_core)
cairn_test(raft_core_random_test SOURCES random_test.cc DEPS raft_core_test_cluster TIMEOUT 600)
cairn_test(raft_core_trace_test
  SOURCES trace_client_commands.cc trace_cluster.cc trace_cluster_commands.cc trace_describe.cc trace_disk_commands.cc
          trace_file.cc trace_network_commands.cc trace_test.cc
  DEPS raft_core_test_cluster)
