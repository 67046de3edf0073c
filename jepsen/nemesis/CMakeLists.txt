cairn_library(cairn_jepsen_nemesis
  SOURCES aimed.cc alarm.cc clock.cc deposed_leader.cc disk_damage.cc disk_sync.cc full_disk.cc kill.cc links.cc members.cc partition.cc
    archive.cc pause.cc power_loss.cc registry.cc restart.cc stale_leader.cc stalled_majority.cc transfer.cc victims.cc
  DEPS cairn_jepsen_cluster
  PCH client)
