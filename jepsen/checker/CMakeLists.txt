# Checkers of plain records, for all workloads but `register`.
cairn_library(cairn_jepsen_promises
  SOURCES auth.cc balances.cc bank.cc call.cc components.cc counter.cc cycle.cc dependency_graph.cc event_log.cc judgement.cc judges.cc
          known_mistakes.cc lease.cc list_append.cc lock.cc member_list.cc queue.cc records.cc sets.cc time_order.cc versions.cc watch.cc
  DEPS cairn_jepsen_history absl::flat_hash_map absl::flat_hash_set)

cairn_library(cairn_jepsen_checker
  SOURCES decide_register.cc hidden_writes.cc judge_file.cc key_check.cc linearizable.cc register_calls.cc
          register_events.cc register_transactions.cc registry.cc revision_order.cc revision_search.cc revision_walk.cc smallest.cc words.cc
  DEPS cairn_jepsen_history cairn_jepsen_model cairn_jepsen_promises absl::flat_hash_map absl::flat_hash_set)
