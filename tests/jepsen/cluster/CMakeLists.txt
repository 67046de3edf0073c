cairn_test(jepsen_cluster_test
  SOURCES clock_faults_test.cc damage_test.cc link_test.cc network_test.cc packet_scheduler_test.cc rollback_log_test.cc
          sync_gate_test.cc
  DEPS cairn_jepsen_cluster
  PCH grpc)
