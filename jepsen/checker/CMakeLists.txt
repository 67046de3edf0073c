cairn_library(cairn_jepsen_checker
  SOURCES analysis.cc auth.cc bank.cc check_file.cc counter.cc event_log.cc header_revisions.cc history_checkers.cc lease.cc
          list_append.cc lock.cc member_list.cc records.cc serializable.cc sets.cc time_order.cc watch.cc
          transactions/cycle.cc transactions/dependency_graph.cc transactions/versions.cc
          linearizability/hidden_writes.cc linearizability/linearizable.cc linearizability/register_events.cc
          linearizability/register_search.cc linearizability/revision_order.cc linearizability/revision_search.cc
          linearizability/revision_walk.cc linearizability/shrink.cc
  DEPS cairn_jepsen_history absl::flat_hash_map absl::flat_hash_set)
