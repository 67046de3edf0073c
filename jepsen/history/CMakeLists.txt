cairn_library(cairn_jepsen_history
  SOURCES edn.cc edn_writer.cc form.cc history_reader.cc history_writer.cc jepsen_calls.cc jepsen_events.cc jepsen_files.cc
          jepsen_keys.cc jepsen_records.cc jepsen_shape.cc json_fields.cc key_history.cc
          key_lines.cc line_reader.cc operation.cc printable.cc split.cc texts.cc
  DEPS cairn_base nlohmann_json::nlohmann_json)
