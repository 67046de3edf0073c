cairn_test(jepsen_promises_test
  SOURCES auth_test.cc bank_test.cc counter_test.cc history_checkers_test.cc lease_test.cc list_append_test.cc lock_test.cc
          member_list_test.cc sets_test.cc
          header_revisions_test.cc serializable_test.cc time_order_test.cc watch_test.cc
  DEPS cairn_jepsen_checker)
cairn_test(jepsen_checker_test
  SOURCES linearizability/all_orders.cc jepsen_histories_test.cc linearizability/linearizable_test.cc
          linearizability/random_histories_test.cc
          linearizability/revision_search_test.cc
  DEPS cairn_jepsen_checker cairn_jepsen_history)
