#include "cmd/cairnctl/commands/transfer/record_reader.h"

#include <absl/strings/escaping.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <span>
#include <string_view>
#include <utility>

#include "cmd/cairnctl/cli/exit_code.h"
#include "cmd/cairnctl/output/go_text.h"
#include "raft/base/errno_text.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr std::uint64_t kRecordTtlMax = 9'000'000'000;  // The servers' limit.

// The first eight are read. `get`, `watch` and `history` print the others, which a put cannot set.
constexpr std::string_view kRecordFields[] = {
    "key",   "value",       "key_base64", "value_base64",    "lease",   "ttl",
    "flags", "type",        "revision",   "create_revision", "version", "time",
    "user",  "user_base64", "previous",   "kubernetes"};
constexpr std::string_view kResponseKeyFields[] = {"key",          "value",  "lease", "create_revision",
                                                   "mod_revision", "version"};
constexpr std::string_view kResponseFields[] = {"header", "kvs", "more", "count"};

absl::Status UnknownRecordField(const std::string& name) {
  if (name == "error") return BadInput("the export failed here, so the file is incomplete");
  if (name == "mod_revision")
    return BadInput(
        "this is a part of the output of -w json, whose keys are base64; import the whole output");
  return BadInput(
      fmt::format(R"(unknown field {}; an object has "key", and "value" for text or "value_base64" )"
                  "for base64, which many tools write",
                  Quoted(name.substr(0, 64))));
}

// The fields of one object.
class RecordFields {
 public:
  struct Field {
    bool is_string = false;
    std::string text;  // Decoded if it is a string.
  };

  explicit RecordFields(std::span<const std::string_view> names) : names_(names) {}

  // Consumes the object from after the name of its first field.
  absl::Status Read(JsonScanner& scanner, std::string name) {
    while (true) {
      const std::size_t index = IndexOf(name);
      if (index == names_.size()) return UnknownRecordField(name);
      std::optional<Field>& field = fields_.at(index);
      if (field) return BadInput("a field appears twice");
      field = {.is_string = scanner.Peek() == '"', .text = ""};
      if (name == "value" && (scanner.Peek() == '[' || scanner.Peek() == '{')) return NotAString(name);
      CAIRN_ASSIGN_OR_RETURN(field->text, field->is_string ? scanner.TakeString() : scanner.TakeValue());
      if (scanner.TakeIf('}')) return absl::OkStatus();
      if (!scanner.TakeIf(',')) return scanner.Unexpected("',' or '}'");
      CAIRN_ASSIGN_OR_RETURN(name, scanner.TakeName());
    }
  }

  // Null counts as absent, because jq prints it for a field that its input lacks.
  Field* Find(std::string_view name) {
    std::optional<Field>& field = fields_.at(IndexOf(name));
    return field && (field->is_string || field->text != "null") ? &*field : nullptr;
  }

  // From `name`, or from `encoded_name` in base64.
  absl::StatusOr<std::string> TakeBytes(std::string_view name, std::string_view encoded_name) {
    Field* const text = Find(name);
    const Field* const encoded = Find(encoded_name);
    if ((text == nullptr) == (encoded == nullptr))
      return BadInput(fmt::format(R"(the object needs either "{}" or "{}")", name, encoded_name));
    if (text != nullptr && !text->is_string) return NotAString(name);
    if (text != nullptr) return std::move(text->text);
    std::string bytes;
    if (encoded->is_string && absl::Base64Unescape(encoded->text, &bytes)) return bytes;
    return BadInput(fmt::format(R"("{}" is not base64)", encoded_name));
  }

  // A field that `tool` writes in base64, and may leave out if it is empty. Only the tool's own form passes,
  // so that text which somebody has decoded or added is seldom taken for base64.
  absl::StatusOr<std::string> Decoded(std::string_view name, std::string_view tool) {
    const Field* const field = Find(name);
    std::string bytes;
    if (field == nullptr ||
        (field->is_string && absl::Base64Unescape(field->text, &bytes) && Base64(bytes) == field->text))
      return bytes;
    return BadInput(fmt::format(R"("{}" is not base64, as it has to be in the format of {})", name, tool));
  }

 private:
  static absl::Status NotAString(std::string_view name) {
    return BadInput(fmt::format(R"("{0}" must be a string; jq '.{0} |= tostring' converts it)", name));
  }
  [[nodiscard]] std::size_t IndexOf(std::string_view name) const {
    return static_cast<std::size_t>(std::ranges::find(names_, name) - names_.begin());
  }

  const std::span<const std::string_view> names_;
  std::array<std::optional<Field>, std::size(kRecordFields)> fields_;
};

absl::Status ReadRecordLease(RecordFields& fields, KeyRecord& record) {
  if (const auto* const lease = fields.Find("lease")) {
    const absl::StatusOr<std::int64_t> id = ParseInt(lease->is_string ? lease->text : "", 16);
    if (!id.ok()) return BadInput(R"("lease" must be a string of hexadecimal digits)");
    record.lease = *id;
  }
  if (const auto* const ttl = fields.Find("ttl")) {
    const std::uint64_t seconds = ParseUint(ttl->is_string ? "" : ttl->text, 10).value_or(UINT64_MAX);
    if (seconds > kRecordTtlMax)
      return BadInput(fmt::format(R"("ttl" must be a whole number of seconds, up to {})", kRecordTtlMax));
    record.ttl = static_cast<std::int64_t>(seconds);
    if (record.ttl == 0 && record.lease == 0)
      return BadInput(R"("ttl" is 0; leave it out for a key that does not expire)");
  }
  return absl::OkStatus();
}

}  // namespace

std::string RecordPosition::Text() const {
  return in_line == 1 ? fmt::format("line {}", line) : fmt::format("line {}, object {}", line, in_line);
}

absl::StatusOr<bool> RecordReader::FindObject() {
  for (int c = scanner_.Peek(); c != EOF; c = scanner_.Peek()) {
    if (c == '{') return true;
    if (c == 0 || c >= 0xFE) return scanner_.Unexpected("");
    scanner_.Take();
    if (c == ',' || c == 0x1A) continue;  // 0x1A is the end-of-file mark of DOS tools.
    if (c == 0xEF && scanner_.Take() == 0xBB && scanner_.Take() == 0xBF) continue;
    if (c == 0x1F) return BadInput("the file is compressed; pipe it through zcat");
    if (c != (in_array_ ? ']' : '['))
      return BadInput(R"(expected an object such as {"key":"a","value":"b"})");
    in_array_ = !in_array_;
    array_is_consul_.reset();
  }
  if (in_array_) return BadInput("the file ends inside an array");
  return false;
}

absl::StatusOr<std::string> RecordReader::OpenObject() {
  CAIRN_RETURN_IF_ERROR(scanner_.Expect('{'));
  position_ = {.line = scanner_.line(),
               .in_line = position_.line == scanner_.line() ? position_.in_line + 1 : 1};
  if (scanner_.Peek() == '}') return BadInput(R"(the object needs either "key" or "key_base64")");
  return scanner_.TakeName();
}

absl::StatusOr<KeyRecord> RecordReader::ReadRecord(std::string name) {
  RecordFields fields(kRecordFields);
  CAIRN_RETURN_IF_ERROR(fields.Read(scanner_, std::move(name)));
  if (const auto* const type = fields.Find("type"); type != nullptr && type->text != "PUT")
    return BadInput("the type is not PUT; import deletes no keys");
  const auto* const flags = fields.Find("flags");
  // Consul also decodes an object that lacks its flags.
  if (std::exchange(array_is_consul_, flags != nullptr).value_or(flags != nullptr) != (flags != nullptr) &&
      in_array_)
    return BadInput(R"(only some objects have Consul's "flags", so it is unclear which values are base64)");
  KeyRecord record;
  CAIRN_ASSIGN_OR_RETURN(record.key, fields.TakeBytes("key", "key_base64"));
  if (flags != nullptr && fields.Find("value_base64") == nullptr) {
    if (flags->is_string || !ParseUint(flags->text, 10).ok())
      return BadInput(R"("flags" must be a whole number, as in Consul's format, whose values are base64)");
    if (flags->text != "0") ++losses_.consul_flags;
    CAIRN_ASSIGN_OR_RETURN(record.value, fields.Decoded("value", "`consul kv export`"));
  } else {
    CAIRN_ASSIGN_OR_RETURN(record.value, fields.TakeBytes("value", "value_base64"));
  }
  CAIRN_RETURN_IF_ERROR(ReadRecordLease(fields, record));
  return record;
}

absl::Status RecordReader::ReadResponseUpToKeys(std::string name) {
  while (true) {
    if (std::ranges::count(kResponseFields, name) == 0) return UnknownRecordField(name);
    if (name == "kvs" && scanner_.TakeIf('[')) {
      in_response_keys_ = !scanner_.TakeIf(']');
      if (in_response_keys_) return absl::OkStatus();
    } else {
      CAIRN_ASSIGN_OR_RETURN(const std::string value, scanner_.TakeValue());
      if (name == "kvs" && value != "null") return BadInput(R"("kvs" must be an array)");
      if (name == "more") losses_.limited = value == "true";
    }
    if (scanner_.TakeIf('}')) return absl::OkStatus();
    if (!scanner_.TakeIf(',')) return scanner_.Unexpected("',' or '}'");
    CAIRN_ASSIGN_OR_RETURN(name, scanner_.TakeName());
  }
}

absl::Status RecordReader::CloseResponseKeys() {
  if (!scanner_.TakeIf(']')) return scanner_.Unexpected("',' or ']'");
  in_response_keys_ = false;
  // etcdctl leaves out an empty value, so such a dump would empty every key.
  if (!std::exchange(has_response_values_, false))
    return BadInput(
        R"(no key has a value, as after --keys-only; if all values are empty, jq '.kvs[].value = ""' says so)");
  if (scanner_.TakeIf('}')) return absl::OkStatus();
  if (!scanner_.TakeIf(',')) return scanner_.Unexpected("',' or '}'");
  CAIRN_ASSIGN_OR_RETURN(std::string name, scanner_.TakeName());
  return ReadResponseUpToKeys(std::move(name));
}

absl::StatusOr<KeyRecord> RecordReader::ReadResponseKey() {
  constexpr std::string_view kTool = "`etcdctl get -w json`";
  CAIRN_ASSIGN_OR_RETURN(std::string name, OpenObject());
  RecordFields fields(kResponseKeyFields);
  CAIRN_RETURN_IF_ERROR(fields.Read(scanner_, std::move(name)));
  KeyRecord record;
  CAIRN_ASSIGN_OR_RETURN(record.key, fields.Decoded("key", kTool));
  CAIRN_ASSIGN_OR_RETURN(record.value, fields.Decoded("value", kTool));
  // The JSON gateway quotes its numbers.
  if (const auto* const lease = fields.Find("lease")) {
    const absl::StatusOr<std::int64_t> id = ParseInt(lease->text, 10);
    if (!id.ok()) return BadInput(R"("lease" must be a whole number; jq may have rounded it)");
    record.lease = *id;
  }
  has_response_values_ = has_response_values_ || fields.Find("value") != nullptr;
  if (!scanner_.TakeIf(',')) CAIRN_RETURN_IF_ERROR(CloseResponseKeys());
  return record;
}

absl::StatusOr<std::optional<KeyRecord>> RecordReader::Read() {
  while (!in_response_keys_) {
    const absl::StatusOr<bool> found = FindObject();
    if (!found.value_or(false)) position_ = {.line = scanner_.line()};
    CAIRN_RETURN_IF_ERROR(found.status());
    if (!*found) return std::nullopt;
    CAIRN_ASSIGN_OR_RETURN(std::string name, OpenObject());
    if (std::ranges::count(kResponseFields, name) == 0) return ReadRecord(std::move(name));
    losses_.limited = false;
    CAIRN_RETURN_IF_ERROR(ReadResponseUpToKeys(std::move(name)));
    if (in_response_keys_) --position_.in_line;  // Only its keys are counted.
  }
  return ReadResponseKey();
}

absl::StatusOr<std::optional<KeyRecord>> RecordReader::Next() {
  absl::StatusOr<std::optional<KeyRecord>> record = Read();
  if (scanner_.failed()) return BadInput("cannot read the input: " + ErrnoText(errno));
  if (record.ok() && *record && (*record)->key.empty()) record = BadInput("the key is empty");
  if (!record.ok()) return BadInput(fmt::format("{}: {}", position_.Text(), MessageOf(record.status())));
  if (*record) (*record)->position = position_;
  return record;
}

}  // namespace cairn::ctl
