set(page_files ${CMAKE_BINARY_DIR}/generated/cmd/cairn-bench/report/page_files.h)
cairn_page_files(cmd/cairn-bench/report/page_files.h cairn::bench
  cmd/cairn-bench/report/page.html cmd/cairn-bench/report/page.css jepsen/report/span.js jepsen/report/time_chart.js
  cmd/cairn-bench/report/latency_chart.js cmd/cairn-bench/report/page.js)

cairn_library(cairn_bench_parts
  SOURCES load/connections.cc load/load_loop.cc load/load_options.cc load/load_stats.cc load/load_thread.cc
          load/measure.cc load/process_usage.cc load/rate_search.cc load/watcher_group.cc load/workload.cc
          kubernetes/control_plane.cc
          operation/kinds.cc operation/kubernetes.cc operation/kv.cc operation/lease.cc operation/put_pipeline.cc
          operation/watch.cc
          report/html_report.cc report/json_report.cc report/text_report.cc
          load_flags.cc run_load.cc
          ${page_files}
          lean/lean_connection.cc lean/lean_loop.cc lean/lean_requests.cc
  DEPS cairn_client cairn_html_page cairn_version absl::synchronization CLI11::CLI11
       cairn_json
       cairn_kv_model OpenSSL::SSL ${CAIRN_NGHTTP2}
  PCH grpc)
target_include_directories(cairn_bench_parts SYSTEM PUBLIC ${CAIRN_NGHTTP2_INCLUDE})
cairn_binary(cairn-bench SOURCES main.cc DEPS cairn_allocator cairn_bench_parts cairn_grpc_log PCH grpc)
