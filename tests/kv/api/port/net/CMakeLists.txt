cairn_test(kv_net_test
  SOURCES acceptor_test.cc batch_scheduling_test.cc event_loop_test.cc first_bytes_test.cc socket_test.cc tls_port_test.cc
  DEPS cairn_api_http cairn_raw_client)
