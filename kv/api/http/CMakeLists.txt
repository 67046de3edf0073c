find_package(Boost 1.81 CONFIG REQUIRED)

cairn_library(cairn_api_http
  SOURCES http_access.cc http_connection.cc http_connection_table.cc http_exchange.cc http_parser.cc http_request.cc
          http_response.cc http_server.cc
  DEPS cairn_base absl::any_invocable absl::synchronization)
# Of the headers, only http_connection.h and http_inbox.h include Boost, and only this library includes them.
target_link_libraries(cairn_api_http PRIVATE Boost::headers)
