cairn_library(cairn_api_access
  SOURCES access_control.cc access_table.cc audit_log.cc phase_table.cc
  DEPS cairn_api_async cairn_api_protocol cairn_auth cairn_login cairn_transport nlohmann_json::nlohmann_json
  PCH grpc)
