cairn_test(cairnctl_test
  SOURCES cli/flags_test.cc commands/member/member_commands_test.cc output/alarm_printer_test.cc output/go_text_test.cc
          output/lease_printer_test.cc output/perf_report_test.cc output/printer_test.cc output/snapshot_printer_test.cc
          output/table_printer_test.cc cli/child_process_test.cc commands/lease/lease_arguments_test.cc commands/kv/mirror_test.cc
          commands/member/replace_planner_test.cc commands/kv/requests_test.cc commands/snapshot/snapshot_file_test.cc commands/diagnose/state_verdict_test.cc
          commands/kv/txn_grammar_test.cc cli/ttl_test.cc cli/input_file_test.cc commands/transfer/base64_evidence_test.cc
          ${CMAKE_SOURCE_DIR}/tests/kv/client/fake_cluster.cc
  DEPS cairnctl_parts
  PCH grpc)

# Each parser alone, without the client behind it. PARTS are sources of cmd/cairnctl.
function(cairnctl_fuzzer source)
  cmake_parse_arguments(ARG "" "" "PARTS;DEPS" ${ARGN})
  list(APPEND ARG_PARTS cli/exit_code.cc output/go_text.cc)
  list(TRANSFORM ARG_PARTS PREPEND ${CMAKE_SOURCE_DIR}/cmd/cairnctl/)
  cmake_path(GET source STEM name)
  cairn_fuzzer(${name} SOURCES ${source} ${ARG_PARTS} DEPS cairn_base cairn_kv_model cairn_utf8 absl::strings ${ARG_DEPS} PCH grpc)
endfunction()
cairnctl_fuzzer(commands/kv/put_line_fuzzer.cc PARTS cli/line_reader.cc commands/kv/put_line.cc)
cairnctl_fuzzer(cli/ttl_fuzzer.cc PARTS cli/ttl.cc)
cairnctl_fuzzer(commands/context_file_fuzzer.cc PARTS contexts/context_file.cc DEPS cairn_config)
cairnctl_fuzzer(commands/record_reader_fuzzer.cc
  PARTS cli/ttl.cc commands/transfer/base64_evidence.cc commands/transfer/record_reader.cc
        output/json_line.cc output/kubernetes_value.cc
  DEPS cairn_proto_etcd cairn_json)
cairnctl_fuzzer(output/pretty_value_fuzzer.cc PARTS output/kubernetes_value.cc output/pretty_value.cc
  DEPS cairn_proto_etcd cairn_json)

# Needs Debian's etcdctl, and its etcd for the first; without them it is skipped with a note. The first shows that cairnctl is like etcdctl,
# the second that the two of them see no difference in cairnd either.
function(cairnctl_vs_etcdctl_test name server)
  cairn_script_test(integration.${name} ${CMAKE_SOURCE_DIR}/tests/integration/cairnctl/cairnctl_vs_etcdctl.py
    TIER ci SECONDS 30 LABELS integration ARGUMENTS --cairnctl $<TARGET_FILE:cairnctl> --server ${server})
endfunction()
cairnctl_vs_etcdctl_test(cairnctl_vs_etcdctl etcd)
if(TARGET cairnd)
  cairnctl_vs_etcdctl_test(cairnctl_vs_etcdctl_at_cairnd $<TARGET_FILE:cairnd>)
endif()

add_test(NAME cairnctl.program
  COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/program_test.sh $<TARGET_FILE:cairnctl>)
set_tests_properties(cairnctl.program PROPERTIES TIMEOUT 30 LABELS cmd)

add_test(NAME cairnctl.completion_in_bash
  COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/completion_test.sh $<TARGET_FILE:cairnctl>)
set_tests_properties(cairnctl.completion_in_bash PROPERTIES TIMEOUT 30 LABELS cmd)
