cairn_library(cairn_jepsen_history
  SOURCES history/history_file.cc history/json_fields.cc history/key_history.cc history/key_lines.cc history/line_reader.cc
          history/operation.cc history/printable.cc
          history/foreign/edn.cc history/foreign/jepsen_calls.cc history/foreign/jepsen_events.cc
          history/foreign/jepsen_files.cc
          model/append_text.cc model/register.cc model/simulated_store.cc
  DEPS cairn_utf8 cairn_base absl::flat_hash_map cairn_json)

add_subdirectory(checker)
add_subdirectory(report)
add_subdirectory(cluster)
add_subdirectory(nemesis)
add_subdirectory(workload)
add_subdirectory(run)
