cairn_test(jepsen_report_test
  SOURCES html_page_test.cc outage_tracker_test.cc run_report_test.cc summary_test.cc time_slices_test.cc write_report_test.cc
  DEPS cairn_jepsen_report)

cairn_tiered_test(jepsen.report.page TIER release SECONDS 20 NEEDS chromium
  COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/page_test.sh $<TARGET_FILE:cairn-torture>)
