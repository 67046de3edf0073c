#include "cmd/cairnctl/commands/transfer/record_reader.h"

#include <absl/strings/escaping.h>
#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <nlohmann/json.hpp>
#include <string_view>
#include <utility>

#include "cmd/cairnctl/cli/exit_code.h"
#include "cmd/cairnctl/output/go_text.h"
#include "raft/base/errno_text.h"
#include "raft/base/status.h"
#include "raft/base/utf8.h"

namespace cairn::ctl {
namespace {

constexpr std::size_t kRecordBytesMax = 256 << 20;  // Escapes make a value up to six times as long.
constexpr int kRecordDepthMax = 64;
constexpr std::uint64_t kRecordTtlMax = 9'000'000'000;  // The servers' limit.
constexpr char kSaveAsUtf8[] = "the text is not UTF-8; save the file as UTF-8";

// The first six are read. `get`, `watch` and `history` print the others, which a put cannot set.
constexpr std::string_view kRecordFields[] = {"key",         "key_base64", "value",     "value_base64",
                                              "lease",       "ttl",        "revision",  "create_revision",
                                              "version",     "type",       "time",      "user",
                                              "user_base64", "previous",   "kubernetes"};

absl::StatusOr<nlohmann::json> ParseRecordObject(const std::string& text) {
  std::size_t names = 0;
  const auto count_names = [&names](int depth, nlohmann::json::parse_event_t event, const nlohmann::json&) {
    if (depth == 1 && event == nlohmann::json::parse_event_t::key) ++names;
    return true;
  };
  try {
    nlohmann::json object = nlohmann::json::parse(text, count_names);
    if (names != object.size()) return BadInput("a field appears twice");
    return absl::StatusOr<nlohmann::json>(absl::in_place, std::move(object));
  } catch (const nlohmann::json::exception& error) {
    if (!IsUtf8(text)) return BadInput(kSaveAsUtf8);
    // The library's position is relative to the object, and its message ends with a part of the input.
    std::string_view cause = error.what();
    cause = cause.substr(0, cause.find("; last read"));
    if (const std::size_t dash = cause.find(" - "); dash != std::string_view::npos)
      cause.remove_prefix(dash + 3);
    return BadInput(fmt::format("the object is not valid JSON: {}", cause));
  }
}

// An unknown field is an error, because it shows that the file is another tool's, whose values may be base64.
absl::Status CheckRecordFields(const nlohmann::json& object) {
  if (object.contains("error")) return BadInput("the export failed here, so the file is incomplete");
  if (object.contains("mod_revision") || object.contains("header"))
    return BadInput(
        "this is the output of -w json, whose keys are base64; `import --help` shows how to convert it");
  for (const auto& field : object.items()) {
    if (std::ranges::count(kRecordFields, std::string_view(field.key())) == 0)
      return BadInput(fmt::format(R"(unknown field {}; an object has "key" and "value")",
                                  Quoted(field.key().substr(0, 64))));
  }
  if (object.contains("type") && object["type"] != "PUT")
    return BadInput("the type is not PUT; import deletes no keys");
  return absl::OkStatus();
}

// Null counts as absent, because jq prints it for a field that its input lacks.
const nlohmann::json* RecordField(const nlohmann::json& object, const std::string& name) {
  const auto field = object.find(name);
  return field == object.end() || field->is_null() ? nullptr : &*field;
}

absl::StatusOr<std::string> RecordBytes(const nlohmann::json& object, const std::string& name) {
  const nlohmann::json* const text = RecordField(object, name);
  const nlohmann::json* const encoded = RecordField(object, name + "_base64");
  if ((text == nullptr) == (encoded == nullptr))
    return BadInput(fmt::format(R"(the object needs either "{0}" or "{0}_base64")", name));
  if (text != nullptr && text->is_string()) return text->get<std::string>();
  if (text != nullptr)
    return BadInput(fmt::format(R"("{0}" must be a string; jq '.{0} |= tostring' converts it)", name));
  std::string bytes;
  if (encoded->is_string() && absl::Base64Unescape(encoded->get<std::string>(), &bytes)) return bytes;
  return BadInput(fmt::format(R"("{}_base64" is not base64)", name));
}

absl::StatusOr<KeyRecord> ParseKeyRecord(const std::string& text) {
  CAIRN_ASSIGN_OR_RETURN(const nlohmann::json object, ParseRecordObject(text));
  CAIRN_RETURN_IF_ERROR(CheckRecordFields(object));
  KeyRecord record;
  CAIRN_ASSIGN_OR_RETURN(record.key, RecordBytes(object, "key"));
  if (record.key.empty()) return BadInput("the key is empty");
  CAIRN_ASSIGN_OR_RETURN(record.value, RecordBytes(object, "value"));
  if (const nlohmann::json* const lease = RecordField(object, "lease")) {
    const absl::StatusOr<std::int64_t> id = ParseInt(lease->is_string() ? lease->get<std::string>() : "", 16);
    if (!id.ok()) return BadInput(R"("lease" must be a string of hexadecimal digits)");
    record.lease = *id;
  }
  if (const nlohmann::json* const ttl = RecordField(object, "ttl")) {
    if (!ttl->is_number_unsigned() || ttl->get<std::uint64_t>() > kRecordTtlMax)
      return BadInput(fmt::format(R"("ttl" must be a whole number of seconds, up to {})", kRecordTtlMax));
    record.ttl = ttl->get<std::int64_t>();
    if (record.ttl == 0 && record.lease == 0)
      return BadInput(R"("ttl" is 0; leave it out for a key that does not expire)");
  }
  return record;
}

}  // namespace

int RecordReader::Get() {
  const int c = getc_unlocked(file_);  // NOLINT(concurrency-mt-unsafe): one thread reads the file.
  ++bytes_read_;
  if (c == '\n') ++line_;
  return c;
}

absl::StatusOr<bool> RecordReader::FindObject() {
  constexpr std::string_view kSkipped = " \t\r\n,\x1A";  // 0x1A is the end-of-file mark of DOS tools.
  for (int c = Get(); c != EOF; c = Get()) {
    if (c == '{') return true;
    if (kSkipped.find(static_cast<char>(c)) != std::string_view::npos) continue;
    if (c == 0xEF && Get() == 0xBB && Get() == 0xBF) continue;
    if (c == 0 || c >= 0xFE) return BadInput(kSaveAsUtf8);
    if (c == 0x1F) return BadInput("the file is compressed; pipe it through zcat");
    if (c != (in_array_ ? ']' : '['))
      return BadInput(R"(expected an object such as {"key":"a","value":"b"})");
    in_array_ = !in_array_;
  }
  if (in_array_) return BadInput("the file ends inside an array");
  return false;
}

absl::StatusOr<std::string> RecordReader::TakeObject() {
  std::string text = "{";
  bool in_string = false;
  bool escaped = false;
  for (int depth = 1; depth > 0;) {
    const int c = Get();
    if (c == EOF) return BadInput("the object is not closed");
    if (c == 0) return BadInput(kSaveAsUtf8);
    if (c == '\n' && in_string) return BadInput("a string is not closed; write a line break as \\n");
    if (text.size() == kRecordBytesMax) return BadInput("the object is not closed within 256 MiB");
    text += static_cast<char>(c);
    if (std::exchange(escaped, false)) continue;
    if (c == '"') in_string = !in_string;
    escaped = in_string && c == '\\';
    if (in_string) continue;
    if (c == '}' || c == ']') --depth;
    if ((c == '{' || c == '[') && ++depth > kRecordDepthMax)
      return BadInput("the object is nested too deeply");
  }
  return text;
}

absl::StatusOr<std::optional<KeyRecord>> RecordReader::Next() {
  const absl::StatusOr<bool> found = FindObject();
  const std::uint64_t line = line_;
  const auto in_line = [&](const absl::Status& status) {
    if (std::ferror(file_) != 0) return BadInput("cannot read the input: " + ErrnoText(errno));
    return BadInput(fmt::format("line {}: {}", line, MessageOf(status)));
  };
  if (!found.ok() || std::ferror(file_) != 0) return in_line(found.status());
  if (!*found) return std::nullopt;
  const absl::StatusOr<std::string> text = TakeObject();
  if (!text.ok()) return in_line(text.status());
  absl::StatusOr<KeyRecord> record = ParseKeyRecord(*text);
  if (!record.ok()) return in_line(record.status());
  record->line = line;
  return std::optional(*std::move(record));
}

}  // namespace cairn::ctl
