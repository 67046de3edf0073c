add_subdirectory(base)
add_subdirectory(core)
add_subdirectory(log)
add_subdirectory(transport)

cairn_library(cairn_json SOURCES json/json.cc DEPS nlohmann_json::nlohmann_json)

find_package(Boost 1.81 CONFIG REQUIRED GLOBAL)
# Apart from cairn_base, which the installed client links without Boost.
cairn_library(cairn_utf8 SOURCES utf8/utf8.cc DEPS Boost::headers PCH none)

cairn_library(cairn_replica
  SOURCES lineage/lineage.cc
          replica/cluster_clock.cc replica/group.cc replica/leadership_transfer.cc replica/log_queue.cc replica/log_retention.cc
          replica/metrics.cc replica/peer_table.cc replica/replica.cc replica/restart.cc replica/snapshot_transfers.cc
          replica/fairness/delay_window.cc replica/fairness/fair_queue.cc replica/fairness/flow.cc
          replica/requests/admission.cc replica/requests/client_requests.cc replica/requests/committed_proposals.cc
          replica/requests/leader_calls.cc replica/requests/pending_changes.cc
          replica/requests/pending_proposals.cc replica/requests/pending_reads.cc
          replica/runtime/apply_worker.cc replica/runtime/inbox.cc replica/runtime/inline_executor.cc
          replica/runtime/log_worker.cc replica/runtime/runtime.cc
  DEPS cairn_base cairn_core cairn_log absl::strings absl::synchronization)
