cairn_library(cairn_jepsen_nemesis
  SOURCES aimed.cc alarm.cc backup_faults.cc clock.cc degraded.cc disk_faults.cc isolated_leader.cc lasting.cc lease_rules.cc
          members.cc nemesis.cc network_faults.cc power_loss.cc process_faults.cc registry.cc transfer.cc
          disaster/lost_majority.cc disaster/old_volume.cc disaster/survivors.cc
  DEPS cairn_jepsen_cluster
  PCH grpc)
