cairn_test(kv_tls_test
  SOURCES address_lookup_test.cc session_tickets_test.cc source_test.cc
  DEPS cairn_tls)
