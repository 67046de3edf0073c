#include "cmd/cairnctl/commands/transfer/record_reader.h"

#include <absl/strings/escaping.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <iterator>
#include <nlohmann/json.hpp>
#include <span>
#include <string_view>
#include <utility>

#include "cmd/cairnctl/cli/exit_code.h"
#include "cmd/cairnctl/cli/ttl.h"
#include "cmd/cairnctl/commands/transfer/base64_evidence.h"
#include "cmd/cairnctl/output/go_text.h"
#include "raft/base/errno_text.h"
#include "raft/base/saved_text.h"
#include "raft/base/status.h"
#include "raft/utf8/utf8.h"

namespace cairn::ctl {
namespace {

constexpr std::int64_t kRecordTtlMax = 9'000'000'000;  // The servers' limit.
constexpr std::uint64_t kMaxTokenBytes = 256 << 20;    // Escapes make a value up to six times as long.
constexpr int kMaxRecordDepth = 64;

// The first ten are read. `get`, `watch` and `history` print the others, which a put cannot set.
constexpr std::string_view kRecordFields[] = {
    "key",       "value",       "key_base64", "value_base64", "lease",           "ttl",     "flags",
    "namespace", "partition",   "type",       "revision",     "create_revision", "version", "time",
    "user",      "user_base64", "previous",   "kubernetes",   "watch_from"};
constexpr std::string_view kResponseKeyFields[] = {"key",          "value",  "lease", "create_revision",
                                                   "mod_revision", "version"};
constexpr std::string_view kResponseFields[] = {"header", "kvs", "more", "count", "watch_from"};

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
    std::string text;  // Decoded if it is a string. Of an array or an object, only the opening bracket.
  };

  explicit RecordFields(std::span<const std::string_view> names) : names_(names) {}

  absl::Status Add(const std::string& name, Field value) {
    const std::size_t index = IndexOf(name);
    if (index == names_.size()) return UnknownRecordField(name);
    if (fields_.at(index)) return BadInput("a field appears twice");
    if (name == "value" && !value.is_string && (value.text == "[" || value.text == "{"))
      return NotAString(name);
    fields_.at(index) = std::move(value);
    return absl::OkStatus();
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
    if (field == nullptr) return std::string();
    if (auto bytes = DecodeCanonicalBase64(field->text); bytes && field->is_string) return *std::move(bytes);
    return BadInput(fmt::format(R"("{}" is not base64, as it has to be for {})", name, tool));
  }

  // REQUIRES: the names are kRecordFields.
  bool ShowsFormat() {
    return std::ranges::any_of(std::array{"revision", "flags", "key_base64", "value_base64"},
                               [this](const char* name) { return Find(name) != nullptr; });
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
    const std::optional<std::chrono::seconds> time = ParseTtl(ttl->text);
    if (!time || time->count() < 0 || time->count() > kRecordTtlMax)
      return BadInput(fmt::format(R"("ttl" must be {}, up to {} seconds)", kTtlForms, kRecordTtlMax));
    record.ttl = time->count();
    if (record.ttl == 0 && record.lease == 0)
      return BadInput(R"("ttl" is 0; leave it out for a key that does not expire)");
  }
  return absl::OkStatus();
}

absl::StatusOr<KeyRecord> RecordOf(RecordFields& fields, Base64Fields base64, RecordLosses& losses) {
  constexpr std::string_view kFlag = "--base64";
  if (const auto* const type = fields.Find("type"); type != nullptr && type->text != "PUT")
    return BadInput("the type is not PUT; import deletes no keys");
  KeyRecord record;
  CAIRN_ASSIGN_OR_RETURN(record.key, base64 == Base64Fields::kAll ? fields.Decoded("key", kFlag)
                                                                  : fields.TakeBytes("key", "key_base64"));
  if (const auto* const flags = fields.Find("flags");
      flags != nullptr && fields.Find("value_base64") == nullptr) {
    if (flags->is_string || !ParseUint(flags->text, 10).ok())
      return BadInput(R"("flags" must be a whole number, as in Consul's format, whose values are base64)");
    if (flags->text != "0") ++losses.consul_flags;
    CAIRN_ASSIGN_OR_RETURN(record.value, fields.Decoded("value", "`consul kv export`"));
  } else if (base64 != Base64Fields::kNone) {
    CAIRN_ASSIGN_OR_RETURN(record.value, fields.Decoded("value", kFlag));
  } else {
    CAIRN_ASSIGN_OR_RETURN(record.value, fields.TakeBytes("value", "value_base64"));
  }
  CAIRN_RETURN_IF_ERROR(ReadRecordLease(fields, record));
  return record;
}

absl::StatusOr<KeyRecord> ResponseKeyOf(RecordFields& fields) {
  constexpr std::string_view kTool = "`etcdctl get -w json`";
  KeyRecord record;
  CAIRN_ASSIGN_OR_RETURN(record.key, fields.Decoded("key", kTool));
  CAIRN_ASSIGN_OR_RETURN(record.value, fields.Decoded("value", kTool));
  // The JSON gateway quotes its numbers.
  if (const auto* const lease = fields.Find("lease")) {
    const absl::StatusOr<std::int64_t> id = ParseInt(lease->text, 10);
    if (!id.ok()) return BadInput(R"("lease" must be a whole number; jq may have rounded it)");
    record.lease = *id;
  }
  return record;
}

// The file, as the input of the JSON library. It counts lines, and ends early within a token that is too
// long.
struct RecordInput {
  // The library compares before each byte that it takes, so the comparison reads.
  struct Iterator {
    using iterator_category = std::input_iterator_tag;
    using value_type = char;
    using difference_type = std::ptrdiff_t;
    using pointer = const char*;
    using reference = char;

    char operator*() const { return static_cast<char>(input->last); }
    Iterator& operator++() { return *this; }
    bool operator!=(const Iterator& /*end*/) const { return input->Get() != EOF; }

    RecordInput* input = nullptr;
  };

  int Get() {
    last = ++token_bytes > kMaxTokenBytes
               ? EOF
               : getc_unlocked(file);  // NOLINT(concurrency-mt-unsafe): one thread.
    if (last == '\n') ++line;
    return last;
  }

  std::FILE* file = nullptr;
  int last = 0;
  std::uint64_t line = 1;
  std::uint64_t token_bytes = 0;
};

// Takes the events of the JSON library's parser, for one outermost object at a time.
class RecordParser {
 public:
  RecordParser(std::FILE* file, absl::FunctionRef<absl::Status(KeyRecord&)> visit, Base64Fields base64)
      : input_{.file = file}, visit_(visit), base64_(base64) {}

  absl::StatusOr<RecordLosses> Run() {
    while (FindObject()) {
      if (!nlohmann::json::sax_parse(RecordInput::Iterator{&input_}, RecordInput::Iterator{}, this,
                                     nlohmann::json::input_format_t::json, /*strict=*/false))
        break;
    }
    if (std::ferror(input_.file) != 0) return BadInput("cannot read the input: " + ErrnoText(errno));
    CAIRN_RETURN_IF_ERROR(status_);
    if (value_evidence_.likely()) losses_.likely_base64 = Base64Fields::kValues;
    if (key_evidence_.likely()) losses_.likely_base64 = Base64Fields::kAll;
    return losses_;
  }

  // NOLINTBEGIN(readability-identifier-naming): the library's names.
  bool null() { return OnValue({.text = "null"}); }
  bool boolean(bool value) { return OnValue({.text = value ? "true" : "false"}); }
  bool number_integer(std::int64_t value) { return OnValue({.text = std::to_string(value)}); }
  bool number_unsigned(std::uint64_t value) { return OnValue({.text = std::to_string(value)}); }
  bool number_float(double /*value*/, const std::string& text) { return OnValue({.text = text}); }
  bool string(std::string& text) { return OnValue({.is_string = true, .text = std::move(text)}); }
  static bool binary(nlohmann::json::binary_t& /*bytes*/) { return false; }
  bool key(std::string& name) {
    input_.token_bytes = 0;
    if (depth_ == 1 && name_.empty() && std::ranges::count(kResponseFields, name) > 0) BeginResponse();
    if (depth_ == 1 || (depth_ == kResponseKeyDepth && in_response_keys_)) name_ = std::move(name);
    return true;
  }
  bool start_object(std::size_t /*size*/) {
    if (depth_ == 0 || (depth_ == kResponseKeyDepth - 1 && in_response_keys_)) return BeginRecord();
    return OnValue({.text = "{"}) && Descend();
  }
  bool end_object() { return depth_-- != fields_depth_ || EndRecord(); }
  bool start_array(std::size_t /*size*/) {
    if (depth_ != 1 || !is_response_ || name_ != "kvs") return OnValue({.text = "["}) && Descend();
    in_response_keys_ = true;
    has_response_values_.reset();
    return Descend();
  }
  bool end_array() {
    // etcdctl leaves out an empty value, so such a dump would empty every key.
    if (--depth_ > 1 || !std::exchange(in_response_keys_, false) || has_response_values_ != false)
      return true;
    return Fail(
        R"(no key has a value, as after --keys-only; if all values are empty, jq '.kvs[].value = ""' says so)");
  }
  // The library's message would quote the token.
  bool parse_error(std::size_t /*at*/, const std::string& token, const nlohmann::json::exception& /*error*/) {
    if (input_.token_bytes > kMaxTokenBytes) return Fail("a value is not closed within 256 MiB");
    if (input_.last == EOF)
      return Fail("the object is not closed, so the file is incomplete, as after an interrupted export");
    if (input_.last == '\n' && token.contains('"'))
      return Fail("a string is not closed; write a line break as \\n");
    const bool is_text = input_.last != 0 && (!token.starts_with('"') || IsUtf8(token));
    return Fail(is_text ? "the object is not valid JSON" : kNotUtf8);
  }
  // NOLINTEND(readability-identifier-naming)

 private:
  static constexpr int kResponseKeyDepth = 3;
  static constexpr std::string_view kNotUtf8 = "the text is not UTF-8; save the file as UTF-8";

  // Consumes the input before the next opening brace. Returns false at the end, and after an error.
  bool FindObject() {
    constexpr std::string_view kSeparators = " \t\r\n,\x1A";  // 0x1A is the end-of-file mark of DOS tools.
    for (int c = input_.Get(); c != EOF; c = input_.Get()) {
      if (c == '{') return std::ungetc(c, input_.file) == c;
      const auto byte = static_cast<char>(c);
      if (kSeparators.contains(byte) || std::string_view(kByteOrderMark).find(byte) != std::string_view::npos)
        continue;
      if (c != (in_array_ ? ']' : '[')) {
        position_ = {.line = input_.line};
        if (c == 0x1F) return Fail("the file is compressed; pipe it through zcat");
        return Fail(c == 0 || c >= 0xFE ? kNotUtf8 : R"(expected an object such as {"key":"a","value":"b"})");
      }
      in_array_ = !in_array_;
      array_is_consul_.reset();
    }
    position_ = {.line = input_.line};
    if (input_.token_bytes > kMaxTokenBytes) return Fail("no object follows within 256 MiB");
    return in_array_ && Fail("the file ends inside an array");
  }

  bool BeginRecord() {
    position_ = {.line = input_.line, .in_line = position_.line == input_.line ? position_.in_line + 1 : 1};
    if (depth_ == 0) is_response_ = false;
    fields_.emplace(depth_ == 0 ? std::span<const std::string_view>(kRecordFields) : kResponseKeyFields);
    fields_depth_ = ++depth_;
    name_.clear();
    return true;
  }

  void BeginResponse() {
    is_response_ = true;
    fields_depth_ = 0;
    losses_.limited = false;
    --position_.in_line;  // Only its keys are counted.
  }

  bool Descend() { return ++depth_ <= kMaxRecordDepth || Fail("the object is nested too deeply"); }

  bool OnValue(RecordFields::Field value) {
    input_.token_bytes = 0;
    if (depth_ == fields_depth_) return Check(fields_->Add(name_, std::move(value)));
    if (depth_ == kResponseKeyDepth - 1 && in_response_keys_)
      return Fail(R"("kvs" must be an array of objects)");
    if (depth_ > 1) return true;  // A part of a field that an import has no use for.
    if (std::ranges::count(kResponseFields, name_) == 0) return Check(UnknownRecordField(name_));
    if (name_ == "more") losses_.limited = value.text == "true";
    return name_ != "kvs" || value.text == "null" || Fail(R"("kvs" must be an array of objects)");
  }

  bool EndRecord() {
    fields_depth_ = 0;
    if (is_response_) {
      has_response_values_ = has_response_values_ == true || fields_->Find("value") != nullptr;
    } else if (const bool has_flags = fields_->Find("flags") != nullptr;
               std::exchange(array_is_consul_, has_flags) == !has_flags && in_array_ &&
               base64_ == Base64Fields::kNone) {
      // Consul also decodes an object that lacks its flags.
      return Fail(
          R"(only some objects have Consul's "flags", so it is unclear which values are base64; --base64 values decodes all)");
    }
    if (!is_response_ && !HasFirstScope()) {
      return Fail(
          R"(its Consul "namespace" or "partition" differs from the first object's; export each apart, and import it with its own --dest-prefix)");
    }
    absl::StatusOr<KeyRecord> record = is_response_ ? ResponseKeyOf(*fields_) : TakeRecord();
    if (!record.ok()) return Check(record.status());
    if (record->key.empty()) return Fail("the key is empty");
    record->position = position_;
    status_ = visit_(*record);
    return status_.ok();
  }

  absl::StatusOr<KeyRecord> TakeRecord() {
    if (fields_->ShowsFormat()) return RecordOf(*fields_, Base64Fields::kNone, losses_);
    CAIRN_ASSIGN_OR_RETURN(KeyRecord record, RecordOf(*fields_, base64_, losses_));
    if (base64_ != Base64Fields::kAll) key_evidence_.Add(record.key);
    if (base64_ == Base64Fields::kNone) value_evidence_.Add(record.value);
    return record;
  }

  // Consul Enterprise has a key space for each partition and namespace, whose keys would overwrite each
  // other.
  bool HasFirstScope() {
    const auto text = [this](std::string_view name) {
      const RecordFields::Field* const field = fields_->Find(name);
      return field == nullptr ? "default" : field->text;
    };
    const std::pair scope(text("partition"), text("namespace"));
    if (!first_scope_) first_scope_ = scope;
    return scope == *first_scope_;
  }

  bool Check(const absl::Status& status) { return status.ok() || Fail(MessageOf(status)); }
  bool Fail(std::string_view cause) {
    position_.in_line = std::max<std::uint64_t>(position_.in_line, 1);
    status_ = BadInput(fmt::format("{}: {}", position_.Text(), cause));
    return false;
  }

  RecordInput input_;
  const absl::FunctionRef<absl::Status(KeyRecord&)> visit_;
  const Base64Fields base64_;
  Base64Evidence key_evidence_;
  Base64Evidence value_evidence_;
  absl::Status status_;
  RecordLosses losses_;
  RecordPosition position_{.line = 0};
  bool in_array_ = false;
  std::optional<bool> array_is_consul_;  // Known after its first object.
  std::optional<std::pair<std::string, std::string>> first_scope_;
  int depth_ = 0;     // Of open brackets, from the outermost object on.
  std::string name_;  // Of the field in the record or the response.
  std::optional<RecordFields> fields_;
  int fields_depth_ = 0;  // 0 outside a record.
  bool is_response_ = false;
  bool in_response_keys_ = false;
  std::optional<bool> has_response_values_;  // Known after its first key.
};

}  // namespace

std::string RecordPosition::Text() const {
  return in_line == 1 ? fmt::format("line {}", line) : fmt::format("line {}, object {}", line, in_line);
}

absl::StatusOr<RecordLosses> ReadRecords(std::FILE* file, absl::FunctionRef<absl::Status(KeyRecord&)> visit,
                                         Base64Fields base64) {
  return RecordParser(file, visit, base64).Run();
}

}  // namespace cairn::ctl
