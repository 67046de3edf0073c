set(page_files ${CMAKE_BINARY_DIR}/generated/cmd/cairn-bench/report/page_files.h)
cairn_page_files(cmd/cairn-bench/report/page_files.h cairn::bench
  cmd/cairn-bench/report/page.html cmd/cairn-bench/report/page.css jepsen/report/span.js jepsen/report/time_chart.js
  cmd/cairn-bench/report/latency_chart.js cmd/cairn-bench/report/page.js)

cairn_library(cairn_bench_parts
  SOURCES compare/compare_report.cc compare/runner.cc compare/bench_target.cc compare/comparison_warnings.cc compare/scoped_directory.cc
          compare/loads.cc compare/external_cpu.cc compare/round_stats.cc compare/run_compare.cc compare/goals.cc
          compare/load_driver.cc compare/trials/maintenance.cc compare/trials/failover.cc compare/trials/growth.cc compare/trials/restart.cc
          compare/trials/sessions.cc compare/load_user.cc compare/trials/kubernetes.cc
          compare/trials/neighbors.cc compare/trials/secure.cc compare/trials/lease_expiry.cc load/grant_leases.cc
          compare/trials/go_client.cc compare/trials/over_tls.cc compare/trials/sustained.cc
          kubernetes/control_plane.cc kubernetes/object_table.cc
          echo/echo_server.cc echo/run_echo.cc
          load/watcher_group.cc load/thread_utilization.cc load/closed_loop.cc load/connections.cc load/key_chooser.cc load/listener_search.cc
          load/load_loop.cc load/load_options.cc load/measure.cc load/open_loop.cc load/phase.cc load/process_usage.cc
          load/progress_line.cc load/load_stats.cc load/select_endpoints.cc load/workload.cc load/load_login.cc
          operation/get.cc operation/grant.cc operation/keep_alive.cc operation/kinds.cc operation/mixed.cc operation/put.cc operation/put_pipeline.cc
          operation/range.cc operation/txn.cc operation/watch.cc operation/kubernetes.cc
          report/json_report.cc report/page_data.cc report/text_report.cc report/warnings.cc report/write_page.cc
          load_flags.cc run_load.cc load/rate_search.cc ${page_files}
          load/load_thread.cc lean/dialled_socket.cc lean/lean_connection.cc lean/lean_loop.cc lean/lean_requests.cc lean/lean_watch.cc
  DEPS cairn_client cairn_html_page cairn_jepsen_cluster cairn_version absl::synchronization CLI11::CLI11 nlohmann_json::nlohmann_json
       cairn_kv_model OpenSSL::SSL ${CAIRN_NGHTTP2}
  PCH grpc)
target_include_directories(cairn_bench_parts SYSTEM PUBLIC ${CAIRN_NGHTTP2_INCLUDE})
cairn_binary(cairn-bench SOURCES main.cc DEPS cairn_allocator cairn_bench_parts cairn_grpc_log PCH grpc)
