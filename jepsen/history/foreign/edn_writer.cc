#include "jepsen/history/foreign/edn_writer.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>

#include "jepsen/history/foreign/edn.h"
#include "raft/json/json.h"

namespace cairn::jepsen {
namespace {

using Json = nlohmann::json;

std::string Edn(const Json& json) {
  if (json.is_null()) return "nil";
  if (json.is_string()) {
    // Registers hold numbers in Jepsen's histories.
    const auto& text = json.get_ref<const std::string&>();
    const bool numeral = !text.empty() && text.size() < 18 && (text[0] != '0' || text.size() == 1) &&
                         std::all_of(text.begin(), text.end(), [](char c) { return c >= '0' && c <= '9'; });
    return numeral ? text : EdnQuoted(text);
  }
  if (!json.is_structured()) return DumpJson(json);
  std::string items;
  for (const auto& [name, value] : json.items()) {
    if (!items.empty()) items += " ";
    if (json.is_object()) items += EdnQuoted(name) + " ";
    items += Edn(value);
  }
  return json.is_object() ? "{" + items + "}" : "[" + items + "]";
}

std::string_view JepsenName(std::string_view f) {
  if (f == "get") return "read";
  if (f == "put") return "write";
  return f;
}

bool IsRegister(std::string_view f) { return f == "get" || f == "put" || f == "cas" || f == "delete"; }

// Jepsen records a CAS that did not swap as :fail.
std::string_view TypeOf(const Operation& operation) {
  if (operation.outcome == CallOutcome::kUnknown) return "info";
  const bool rejected = operation.f == "cas" && operation.fields.value("swapped", true) == false;
  return operation.outcome == CallOutcome::kFail || rejected ? "fail" : "ok";
}

// Elle's notation: [[:append "x" 1] [:r "x" [1]]]. Reads are nil until the completion.
std::string TransactionOf(const Json& ops, bool completed) {
  std::string text;
  for (const Json& op : ops) {
    const bool reads = op[0] == "read";
    const std::string_view name = reads ? ":r" : op[0] == "append" ? ":append" : ":w";
    text += fmt::format("{}[{} {} {}]", text.empty() ? "" : " ", name, Edn(op[1]),
                        reads && !completed ? "nil" : Edn(op[2]));
  }
  return "[" + text + "]";
}

std::string ValueOf(const Operation& operation, bool end) {
  const auto field = [&operation](const char* name) { return Edn(operation.fields.value(name, Json())); };
  if (operation.f == "txn") {
    return TransactionOf(operation.fields.value("ops", Json::array()),
                         end && operation.outcome == CallOutcome::kOk);
  }
  if (!IsRegister(operation.f)) return Edn(operation.fields);
  if (operation.f == "cas") return fmt::format("[{} {}]", field("from"), field("value"));
  if (operation.f == "delete" || (operation.f == "get" && !end)) return "nil";
  return field("value");
}

}  // namespace

EdnWriter::EdnWriter(const History& history) : history_(history) {
  for (std::size_t i = 0; i < history.operations.size(); ++i) {
    const Operation& operation = history.operations[i];
    events_.push_back({.time = operation.start, .end = false, .operation = i});
    if (operation.end.has_value()) events_.push_back({.time = *operation.end, .end = true, .operation = i});
  }
  std::sort(events_.begin(), events_.end());
}

bool EdnWriter::Next(std::string& line) {
  if (next_ > events_.size()) return false;
  if (next_ == events_.size()) {
    line = events_.empty() ? "[]" : "]";
    ++next_;
    return true;
  }
  const Event& event = events_[next_];
  const Operation& operation = history_.operations[event.operation];
  line = fmt::format("{}{{:process {}, :type :{}, :f :{}, :value {}, :time {}", next_ == 0 ? "[" : " ",
                     operation.process, event.end ? TypeOf(operation) : "invoke", JepsenName(operation.f),
                     ValueOf(operation, event.end), event.time);
  if (IsRegister(operation.f) && operation.fields.contains("key")) {
    line += ", :key " + Edn(operation.fields["key"]);
  }
  if (event.end && !operation.error.empty()) line += ", :error " + EdnQuoted(operation.error);
  line += "}";
  ++next_;
  return true;
}

}  // namespace cairn::jepsen
