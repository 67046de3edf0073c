set(page_files common/base.css common/dom.js common/chart.js
    page.html page.css api.js view.js bytes.js address.js permissions.js charts.js overview.js recovery.js slow.js usage.js
    level.js value.js live_changes.js key_details.js keys.js leases.js locks.js page.js)
list(TRANSFORM page_files PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/ui/)
list(JOIN page_files "," joined)
set(page_source ${CMAKE_BINARY_DIR}/generated/kv/api/admin/status_page_files.cc)
add_custom_command(
  OUTPUT ${page_source}
  COMMAND ${CMAKE_COMMAND} -DOUT=${page_source} -DFILES=${joined} -P ${CMAKE_CURRENT_SOURCE_DIR}/ui/embed.cmake
  DEPENDS ${page_files} ui/embed.cmake ${CMAKE_SOURCE_DIR}/cmake/JoinPageFiles.cmake
  VERBATIM)

cairn_library(cairn_api_admin
  SOURCES http_routes.cc metric_families.cc metrics_text.cc probe_port.cc process_stats.cc profile_routes.cc
          status_page.cc tls_metrics.cc
  DEPS cairn_api_services cairn_api_http prometheus-cpp::core nlohmann_json::nlohmann_json
  PCH grpc)
target_sources(cairn_api_admin PRIVATE ${page_source})
