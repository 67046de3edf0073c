cairn_library(cairn_jepsen_run
  SOURCES diverged_etcd.cc fault_deck.cc fault_schedule.cc followed_etcd.cc leader_log.cc log_monitor.cc migration.cc progress.cc
          repeated_faults.cc user_command.cc
          restore_check.cc run.cc run_checks.cc selection.cc server_sizes.cc swap.cc takeover.cc throughput.cc
  DEPS cairn_jepsen_checker cairn_jepsen_nemesis cairn_jepsen_report cairn_jepsen_workload cairn_proto_ctl absl::time
  PCH grpc)
