# Separate, because cairn-router needs no gRPC.
cairn_library(cairn_jepsen_router SOURCES link.cc packet_scheduler.cc router.cc DEPS cairn_base)
# What `cairnctl cluster` shares with cairn-torture.
cairn_library(cairn_jepsen_launcher
  SOURCES clients.cc clock_faults.cc command.cc interrupt.cc mutual_tls.cc network.cc node.cc node_group.cc ports.cc process.cc
          rollback_log.cc small_disk.cc sync_gate.cc
  DEPS cairn_client cairn_jepsen_router cairn_tls
  PCH grpc)
cairn_library(cairn_jepsen_cluster
  SOURCES archive_destination.cc cairnctl.cc cluster.cc damage.cc namespaces.cc prober.cc server_log.cc
  DEPS cairn_jepsen_launcher cairn_json
  PCH grpc)
