cairn_library(cairn_sim_disk SOURCES sim_disk.cc DEPS cairn_base)

# A state machine for tests of the replica alone.
cairn_library(cairn_toy_machine SOURCES toy_machine.cc DEPS cairn_replica cairn_core cairn_base absl::synchronization)

# Whole members on simulated disks, network and clock.
cairn_library(cairn_sim
  SOURCES client.cc cluster.cc crash_loop.cc disaster.cc edge_workload.cc fault_schedule.cc fault_triggers.cc holder.cc
          knowledge_invariants.cc membership_faults.cc membership_invariants.cc oracle.cc reference_auth.cc reference_store.cc
          repairer.cc scenario.cc sim_member.cc sim_net.cc sim_peer_port.cc sim_process.cc sim_snapshot_transport.cc
          slow_run.cc storage_invariants.cc trace.cc watcher.cc
          managed/managed_cluster.cc managed/managed_host.cc
          supervised/bystander.cc supervised/sim_supervisor.cc supervised/supervised_cluster.cc
  DEPS cairn_memory_store cairn_apply cairn_store cairn_repair cairn_replica cairn_core cairn_log cairn_sim_disk
       cairn_proto_etcd cairn_proto_server cairn_base
  PCH grpc)
cairn_binary(cairn-sim SOURCES main.cc DEPS cairn_sim cairn_source_root CLI11::CLI11 PCH grpc)
cairn_cold(-O1 cairn_sim cairn-sim)
if(NOT CAIRN_SANITIZE)  # A sanitizer has a heap of its own.
  target_sources(cairn-sim PRIVATE heap.cc)
endif()
cairn_test(cairn_sim_test SOURCES cluster_test.cc health_test.cc idle_clock_test.cc lease_rules_test.cc
          managed/managed_cluster_test.cc repair_test.cc supervised/operator_test.cc
  DEPS cairn_sim PCH grpc TIMEOUT 600)

add_test(NAME cairn_sim_repeats COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/repeats_test.sh $<TARGET_FILE:cairn-sim>)
set_tests_properties(cairn_sim_repeats PROPERTIES TIMEOUT 600 LABELS sim)
# Other seeds each time: a failure prints its own.
cairn_tiered_test(cairn_sim_fresh_seeds TIER release SECONDS 150 LABELS sim COMMAND cairn-sim --hours 0.04 --minutes 3)
cairn_tiered_test(cairn_sim_damages TIER release SECONDS 40 LABELS sim ENVIRONMENT CAIRN_DAMAGES=10000
  COMMAND cluster_tests --gtest_filter=RepairTest.SeededDamagesHeal)
