include(CairnTests)

# ctest starts a process for each test, and each start pays for all libraries of the program. So the parts of a program have
# similar libraries. They are compiled together, and must not share the name of a test suite or of a helper.
# cmd_monotonic_waits_test stays alone, because it replaces the clock.
cairn_joined_tests(raft_tests TIMEOUT 600
  PARTS raft_base_test raft_core_test raft_core_random_test raft_core_trace_test raft_lineage_test raft_log_test raft_replica_test)
cairn_joined_tests(model_tests PCH grpc
  PARTS kv_diagnosis_test kv_lease_test kv_limits_test kv_model_test kv_node_test kv_watch_test
        jepsen_checker_test jepsen_history_test jepsen_promises_test jepsen_report_test)
cairn_joined_tests(store_tests PCH grpc TIMEOUT 600
  PARTS kv_apply_test kv_auth_test kv_backup_test kv_config_test kv_datadir_test kv_etcd_format_test kv_integrity_test
        kv_space_test kv_store_test kv_store_stress_test kv_swap_test)
cairn_joined_tests(network_tests PCH grpc
  PARTS raft_transport_test kv_client_test kv_http_test kv_http2_test kv_net_test kv_tls_test kv_trace_test
        jepsen_cluster_test jepsen_nemesis_test jepsen_run_test cairn_torture_test)
# Under the thread sanitizer, these tests replace functions of gRPC, which must not affect other parts.
cairn_joined_tests(api_tests PCH grpc PARTS kv_api_test)
cairn_joined_tests(cluster_tests PCH grpc TIMEOUT 600
  PARTS cairn_sim_test kv_assembly_test kv_managed_test kv_membership_test kv_repair_test kv_supervisor_test kv_takeover_test)
cairn_joined_tests(tools_tests PCH grpc
  PARTS cairn_bench_test cairnctl_test cairnd_test fuzz_smoke_test kv_archive_test kv_objects_test)

# What the release tier runs under ThreadSanitizer, beside a cluster under faults: the log, the replica and the network.
# `./dev test --tsan --unit` runs every part.
set(CAIRN_THREADED_TESTS raft_base_test raft_log_test raft_replica_test raft_transport_test
  kv_api_test kv_client_test kv_http2_test kv_watch_test)
add_custom_target(cairn_threaded_tests DEPENDS ${CAIRN_THREADED_TESTS})

add_subdirectory(raft)
add_subdirectory(kv)
add_subdirectory(jepsen)
add_subdirectory(cmd)
add_subdirectory(sim)
add_subdirectory(model)
add_subdirectory(fuzz)
add_subdirectory(bench)
add_subdirectory(integration)
add_subdirectory(tidy)
add_subdirectory(tiers)

get_directory_property(benchmarks DIRECTORY bench BUILDSYSTEM_TARGETS)
cairn_on_demand(cairn_benchmarks ${benchmarks} client_bench make_etcd_snapshot recipes_bench)
cairn_on_demand(cairn_test_helpers apply_alone increments objects_shell recipes_actor recipes_live_test
  job_queue_example registry_example scripted_torture topic_example)
