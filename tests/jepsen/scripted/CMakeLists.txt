cairn_binary(scripted_torture
  SOURCES broken_host.cc commands.cc copies.cc join_attempts.cc lost_volume.cc main.cc membership_observer.cc membership_rules.cc
          mounts.cc moved_member.cc operator_fault.cc outsider.cc resize.cc
  DEPS cairn_torture_parts
  PCH grpc)
cairn_test(jepsen_nemesis_test
  SOURCES membership_rules.cc membership_rules_test.cc
  DEPS cairn_jepsen_nemesis
  PCH grpc)
