cairn_test(raft_replica_test
  SOURCES apply_backlog_test.cc cluster_clock_test.cc deferred_ticks_test.cc group_test.cc log_queue_test.cc metrics_test.cc
          one_replica.cc replica_batches_test.cc replica_calls_test.cc replica_disk_test.cc replica_fairness_test.cc replica_hostile_test.cc
          replica_links_test.cc
          replica_membership_test.cc replica_priorities_test.cc replica_proposals_test.cc replica_reads_test.cc replica_test.cc
          restart_test.cc snapshot_points_test.cc snapshot_transfers_test.cc throttle_test.cc
          runtime/apply_worker_test.cc runtime/inbox_test.cc runtime/inline_executor_test.cc runtime/log_worker_test.cc
          runtime/node_clock_test.cc runtime/runtime_test.cc
          requests/pending_proposals_test.cc requests/pending_reads_test.cc
          fairness/delay_window_test.cc fairness/fair_queue_test.cc fairness/flow_test.cc
  DEPS cairn_toy_machine cairn_sim_disk cairn_replica cairn_core cairn_log cairn_base)
