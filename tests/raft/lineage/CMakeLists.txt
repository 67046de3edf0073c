cairn_test(raft_lineage_test SOURCES lineage_test.cc DEPS cairn_replica)
