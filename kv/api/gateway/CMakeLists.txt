cairn_library(cairn_api_gateway
  SOURCES gateway.cc gateway_call.cc gateway_json.cc gateway_json_stream.cc
          gateway_paths.cc gateway_prune.cc
  DEPS cairn_api_rpc cairn_api_http nlohmann_json::nlohmann_json
  PCH grpc)
