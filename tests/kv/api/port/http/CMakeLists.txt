cairn_test(kv_http_test
  SOURCES gzip_test.cc http_parser_test.cc http_server_test.cc websocket_connection_test.cc
  DEPS cairn_api_http)
