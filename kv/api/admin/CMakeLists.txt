cairn_library(cairn_api_admin
  SOURCES http_routes.cc metric_families.cc metrics_text.cc probe_port.cc process_stats.cc tls_metrics.cc
  DEPS cairn_api_services cairn_api_http prometheus-cpp::core nlohmann_json::nlohmann_json
  PCH grpc)
