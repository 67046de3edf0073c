#include "jepsen/history/foreign/jepsen_events.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <charconv>
#include <utility>

#include "jepsen/history/line_reader.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

bool IsDigit(char c) { return c >= '0' && c <= '9'; }

// Removes and returns the first column. Tabs or spaces separate columns.
std::string_view TakeWord(std::string_view& line) {
  constexpr std::string_view kSpace = " \t";
  line.remove_prefix(std::min(line.find_first_not_of(kSpace), line.size()));
  const std::string_view word = line.substr(0, line.find_first_of(kSpace));
  line.remove_prefix(word.size());
  line.remove_prefix(std::min(line.find_first_not_of(kSpace), line.size()));
  return word;
}

// Strips the logger prefix, which ends in " - " in old logs and ": " in newer ones. history.txt has none.
std::string_view FromProcessOn(std::string_view line) {
  constexpr std::string_view kLogger = "jepsen.util";
  const std::size_t logger = line.find(kLogger);
  if (logger == std::string_view::npos) return line;
  line.remove_prefix(logger + kLogger.size());
  line.remove_prefix(std::min(line.find_first_not_of(" -:"), line.size()));
  return line;
}

std::string WithoutColon(std::string_view keyword) {
  return std::string(keyword.starts_with(':') ? keyword.substr(1) : keyword);
}

// Whether `text` has a process number, a type and a keyword, whatever separates them: "3;:ok;:read".
bool ContainsEvent(std::string_view text) {
  const auto is_token = [](unsigned char c) { return std::isalnum(c) != 0 || c == ':'; };
  for (const std::string_view type : {":invoke", ":ok", ":fail"}) {
    const std::size_t at = text.find(type);
    if (at == std::string_view::npos) continue;
    const std::string_view before = text.substr(0, at);
    const std::string_view after = text.substr(at + type.size());
    const auto last = std::find_if(before.rbegin(), before.rend(), is_token);
    const auto* const next = std::ranges::find_if(after, is_token);
    if (last != before.rend() && IsDigit(*last) && next != after.end() && *next == ':') return true;
  }
  return false;
}

absl::Status ReadLog(const std::string& path, absl::FunctionRef<absl::Status(JepsenEvent)> take) {
  CAIRN_ASSIGN_OR_RETURN(FileLineReader reader, FileLineReader::Open(path));
  while (reader.Next()) {
    std::string_view line = FromProcessOn(reader.line());
    if (reader.line().contains('\0')) {
      return reader.ErrorHere("a NUL byte: the file is damaged, or a part of it is UTF-16");
    }
    JepsenEvent event{.process = std::string(TakeWord(line)), .type = {}, .f = {}};
    if (event.process.empty() || !IsDigit(event.process[0]) || !line.starts_with(':')) {
      // The nemesis and other loggers write free text. Skipping an event could hide a violation.
      if (!ContainsEvent(reader.line())) continue;
      return reader.ErrorHere(
          "malformed event; expected process, type, f and value, separated by tabs or spaces");
    }
    event.type = WithoutColon(TakeWord(line));
    event.f = WithoutColon(TakeWord(line));
    if (ContainsEvent(line)) return reader.ErrorHere("several events on one line");
    EdnReader edn(line);
    if (!edn.Next(event.value)) {
      return reader.ErrorHere(edn.error().empty() ? "there is no value" : edn.error());
    }
    EdnValue error;
    event.error = edn.Next(error);
    const absl::Status taken = take(std::move(event));
    if (!taken.ok()) return reader.ErrorHere(MessageOf(taken));
  }
  return reader.status();
}

absl::StatusOr<JepsenEvent> EventOf(const EdnValue& item) {
  if (item.kind == EdnValue::Kind::kList && item.items.size() == 4) {
    return JepsenEvent{.process = item.items[0].text,
                       .type = item.items[1].text,
                       .f = item.items[2].text,
                       .value = item.items[3]};
  }
  if (item.kind != EdnValue::Kind::kMap) {
    return absl::InvalidArgumentError(
        "expected an operation such as {:process 3, :type :ok, :f :write, :value 4}");
  }
  const auto text = [&item](std::string_view name) {
    const EdnValue* const value = item.Find(name);
    return value == nullptr ? std::string() : value->text;
  };
  JepsenEvent event{.process = text("process"), .type = text("type"), .f = text("f"), .key = text("key")};
  if (const EdnValue* const value = item.Find("value")) event.value = *value;
  const std::string time = text("time");
  std::from_chars(time.data(), time.data() + time.size(), event.time);
  const EdnValue* const error = item.Find("error");
  event.error = error != nullptr && error->kind != EdnValue::Kind::kNil;
  // Transaction histories sometimes omit :f, and their rejection should name it.
  if (event.f.empty() && event.value.kind == EdnValue::Kind::kList) event.f = "txn";
  return event;
}

// Whether the top level is [3 :ok :write 4] rather than a list of events.
bool BeginsWithTuple(std::string_view text) {
  EdnReader reader(text);
  EdnValue first;
  if (!reader.EnterList() || !reader.Next(first)) return false;
  return first.kind == EdnValue::Kind::kAtom || first.kind == EdnValue::Kind::kKeyword;
}

absl::Status ReadEdn(const std::string& path, absl::FunctionRef<absl::Status(JepsenEvent)> take) {
  CAIRN_ASSIGN_OR_RETURN(const std::string text, ReadWhole(path));
  if (const std::size_t first = text.find_first_not_of("[{ \t\n");
      first != std::string::npos && text[first] == '"') {
    return absl::InvalidArgumentError(
        fmt::format("{} is indented JSON or a JSON array; a history has one object per line (jq -c)", path));
  }
  EdnReader reader(text);
  const auto error_here = [&](std::string_view reason) {
    return absl::InvalidArgumentError(fmt::format("{}, line {}: {}", path, reader.line(), reason));
  };
  bool has_content = !BeginsWithTuple(text) && reader.EnterList();
  EdnValue item;
  while (reader.Next(item)) {
    has_content = true;
    absl::StatusOr<JepsenEvent> event = EventOf(item);
    if (!event.ok()) return error_here(MessageOf(event.status()));
    // Named processes, such as the nemesis, are not clients.
    if (!event->process.empty() && !IsDigit(event->process[0])) {
      if (event->type != "ok" || event->process == "nemesis") continue;
      return error_here(fmt::format("process \"{}\" is not an integer", event->process));
    }
    const absl::Status taken = take(*std::move(event));
    if (!taken.ok()) return error_here(MessageOf(taken));
  }
  if (!reader.error().empty()) return error_here(reader.error());
  return has_content ? absl::OkStatus() : error_here("the file contains only comments");
}

}  // namespace

absl::Status ReadJepsenEvents(const std::string& path, HistoryFormat format,
                              absl::FunctionRef<absl::Status(JepsenEvent event)> take) {
  return format == HistoryFormat::kJepsenLog ? ReadLog(path, take) : ReadEdn(path, take);
}

}  // namespace cairn::jepsen
