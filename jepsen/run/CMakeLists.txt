cairn_library(cairn_jepsen_run
  SOURCES final_checks.cc failover.cc fault_log.cc run_checks.cc kills.cc throughput.cc log_monitor.cc progress.cc run.cc
    selection.cc server_sizes.cc fault_schedule.cc archive_check.cc restore_check.cc rollbacks.cc
    cutover_request.cc diverged_etcd.cc followed_etcd.cc step_fault.cc swap.cc takeover.cc
  DEPS cairn_jepsen_checker cairn_jepsen_nemesis cairn_jepsen_report cairn_jepsen_workload cairn_proto_ctl
  PCH client)
