# cairn_page_files(HEADER NAMESPACE file...): embeds a page's files, after those of kv/feature/ui/page/common,
# in a generated header. Paths are relative to the root.
function(cairn_page_files header namespace)
  set(out ${CMAKE_BINARY_DIR}/generated/${header})
  set(common kv/feature/ui/page/common)
  set(parts ${common}/base.css ${common}/dom.js ${common}/chart.js ${ARGN})
  list(TRANSFORM parts PREPEND ${CMAKE_SOURCE_DIR}/)
  list(JOIN parts "," files)
  set(script ${CMAKE_SOURCE_DIR}/jepsen/report/embed_page.cmake)
  add_custom_command(
    OUTPUT ${out}
    COMMAND ${CMAKE_COMMAND} -DOUT=${out} -DNAMESPACE=${namespace} -DFILES=${files} -P ${script}
    DEPENDS ${parts} ${script} ${CMAKE_SOURCE_DIR}/cmake/JoinPageFiles.cmake
    VERBATIM)
  # Without a target of its own the header waits for all libraries of the target that uses it, and lint builds them.
  string(MAKE_C_IDENTIFIER ${header} target)
  add_custom_target(${target} DEPENDS ${out})
endfunction()

cairn_library(cairn_html_page SOURCES html_page.cc DEPS cairn_base cairn_json OpenSSL::Crypto)

set(page_files ${CMAKE_BINARY_DIR}/generated/jepsen/report/page_files.h)
cairn_page_files(jepsen/report/page_files.h cairn::jepsen::report
  jepsen/report/page.html jepsen/report/span.js jepsen/report/time_chart.js jepsen/report/timeline.js jepsen/report/page.js)
cairn_library(cairn_jepsen_report
  SOURCES format.cc operation_text.cc outage_tracker.cc run_folder.cc run_report.cc summary.cc write_report.cc
          ${page_files}
  DEPS cairn_html_page cairn_jepsen_history)
target_include_directories(cairn_jepsen_report PUBLIC ${CMAKE_BINARY_DIR}/generated)
