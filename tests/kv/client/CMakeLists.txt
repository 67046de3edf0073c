cairn_test(kv_client_test
  SOURCES cache_test.cc call_test.cc client_test.cc election_test.cc endpoint_test.cc fake_cluster.cc health_memory_test.cc
          dead_endpoint_test.cc hosts_file_test.cc
          keep_alive_schedule_test.cc keep_alive_test.cc lease_test.cc lock_test.cc login_test.cc retry_test.cc
          rotation_test.cc session_test.cc tls_test.cc transaction_test.cc watch_cursor_test.cc watch_test.cc write_session_test.cc
  DEPS cairn_client cairn_kv_model cairn_tls
  PCH grpc)

cairn_fuzzer(hosts_file_fuzzer SOURCES hosts_file_fuzzer.cc ${PROJECT_SOURCE_DIR}/kv/client/hosts_file.cc DEPS cairn_base absl::strings)

cairn_binary(client_bench SOURCES client_bench.cc DEPS cairn_client PCH grpc)

add_subdirectory(recipes)
