find_package(Boost 1.81 CONFIG REQUIRED)
find_package(ZLIB REQUIRED)

cairn_library(cairn_api_http
  SOURCES gzip.cc http_access.cc http_body.cc http_connection.cc http_connection_table.cc http_exchange.cc http_parser.cc
          http_request.cc http_response.cc http_server.cc websocket_connection.cc
  DEPS cairn_api_net absl::strings)
# Only this library includes its headers that include Boost.
target_link_libraries(cairn_api_http PRIVATE Boost::headers ZLIB::ZLIB)
