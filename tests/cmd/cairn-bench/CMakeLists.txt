cairn_test(cairn_bench_test
  SOURCES load/load_loop_test.cc load/load_stats_test.cc load/measure_test.cc load/process_usage_test.cc load/rate_search_test.cc
          load/watcher_group_test.cc load/workload_test.cc
          operation/kinds_test.cc
          report/json_report_test.cc
          load_flags_test.cc
          lean/lean_loop_test.cc
          ${CMAKE_SOURCE_DIR}/tests/kv/client/fake_cluster.cc
  DEPS cairn_bench_parts
  PCH grpc)

if(TARGET cairnd)
  cairn_tiered_test(cairn_bench.page TIER release SECONDS 10 NEEDS chromium
    COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/report/page_test.sh $<TARGET_FILE:cairn-bench> $<TARGET_FILE:cairnd>)
endif()
