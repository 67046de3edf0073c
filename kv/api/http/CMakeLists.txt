cairn_library(cairn_api_http
  SOURCES http_access.cc http_chunks.cc http_exchange.cc http_request.cc http_response.cc http_server.cc
  DEPS cairn_base absl::any_invocable absl::synchronization)
