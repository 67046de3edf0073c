cairn_test(cairn_bench_test
  SOURCES compare/compare_report_test.cc compare/comparison_test.cc compare/load_driver_test.cc
          compare/scoped_directory_test.cc
          load/load_loop_test.cc load/load_stats_test.cc load/measure_test.cc load/process_usage_test.cc load/rate_search_test.cc
          load/watcher_group_test.cc load/workload_test.cc
          operation/kinds_test.cc
          report/json_report_test.cc
          load_flags_test.cc
          lean/lean_loop_test.cc
          ${CMAKE_SOURCE_DIR}/tests/kv/client/fake_cluster.cc
  DEPS cairn_bench_parts
  PCH grpc)

if(TARGET cairnd)
  add_test(NAME cairn_bench.page COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/report/page_test.sh $<TARGET_FILE:cairn-bench> $<TARGET_FILE:cairnd>)
  set_tests_properties(cairn_bench.page PROPERTIES SKIP_RETURN_CODE 77 TIMEOUT 60 LABELS cmd)
  add_test(NAME cairn_bench.compare COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/compare/compare_test.sh $<TARGET_FILE:cairn-bench> $<TARGET_FILE:cairnd>)
  # Alone: a load without an answer in its time is an error.
  set_tests_properties(cairn_bench.compare PROPERTIES TIMEOUT 300 RUN_SERIAL ON LABELS "cmd;long")
endif()
