# Separate, because cairnctl needs only these.
cairn_library(cairn_jepsen_process SOURCES mutual_tls.cc ports.cc process.cc sync_gate.cc DEPS cairn_client cairn_tls PCH grpc)
# Separate, because cairn-router needs no gRPC.
cairn_library(cairn_jepsen_router SOURCES link.cc packet_scheduler.cc router.cc DEPS cairn_base)
cairn_library(cairn_jepsen_cluster
  SOURCES archive_destination.cc cairnctl.cc clock_faults.cc cluster.cc command.cc damage.cc interrupt.cc namespaces.cc network.cc
          node.cc outsider.cc prober.cc rollback_log.cc server_log.cc small_disk.cc
  DEPS cairn_jepsen_process cairn_jepsen_router cairn_json
  PCH grpc)
