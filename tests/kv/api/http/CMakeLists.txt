cairn_test(kv_http_test
  SOURCES http_chunks_test.cc http_request_test.cc
  DEPS cairn_api_http cairn_raw_client)
