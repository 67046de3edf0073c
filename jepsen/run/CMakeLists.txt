cairn_library(cairn_jepsen_run
  SOURCES after_checks.cc failover.cc fault_log.cc findings.cc kills.cc least_work.cc log_monitor.cc progress.cc run.cc
    selection.cc server_sizes.cc storm.cc
  DEPS cairn_jepsen_checker cairn_jepsen_nemesis cairn_jepsen_report cairn_jepsen_workload
  PCH client)
