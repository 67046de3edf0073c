cairn_library(cairn_jepsen_nemesis
  SOURCES aimed.cc alarm.cc backup_faults.cc clock.cc degraded.cc disk_faults.cc isolated_leader.cc lasting.cc lease_rules.cc
          members.cc
          nemesis.cc network_faults.cc power_loss.cc process_faults.cc registry.cc transfer.cc
          disaster/lost_majority.cc disaster/old_volume.cc disaster/survivors.cc
          managed/lost_volume.cc managed/membership_observer.cc managed/membership_rules.cc managed/outsider.cc managed/resize.cc
          operator/broken_host.cc operator/commands.cc operator/copies.cc operator/mounts.cc operator/moved_member.cc
          operator/operator_fault.cc
  DEPS cairn_jepsen_cluster
  PCH grpc)
