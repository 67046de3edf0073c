cairn_test(jepsen_nemesis_test
  SOURCES membership_rules_test.cc
  DEPS cairn_jepsen_nemesis
  PCH grpc)
