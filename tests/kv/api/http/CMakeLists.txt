cairn_test(kv_http_test
  SOURCES http_parser_test.cc http_server_test.cc
  DEPS cairn_api_http)
