cairn_test(kv_client_test
  SOURCES call_test.cc client_test.cc election_test.cc endpoint_test.cc fake_cluster.cc health_memory_test.cc
          keep_alive_schedule_test.cc keep_alive_test.cc lease_test.cc lock_test.cc login_test.cc retry_test.cc
          rotation_test.cc session_test.cc tls_test.cc watch_cursor_test.cc watch_test.cc write_session_test.cc
  DEPS cairn_client cairn_tls
  PCH client
  LABELS kv)

add_subdirectory(recipes)
