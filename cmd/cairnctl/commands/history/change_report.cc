#include "cmd/cairnctl/commands/history/change_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cmd/cairnctl/commands/history/timeline.h"
#include "cmd/cairnctl/output/go_text.h"
#include "cmd/cairnctl/output/json_line.h"
#include "cmd/cairnctl/output/pretty_value.h"
#include "kv/model/text.h"

namespace cairn::ctl {
namespace {

constexpr std::size_t kValueBytesShown = 64;

std::string JsonOfVersion(const mvccpb::KeyValue& kv) {
  if (!IsLive(kv)) return "null";
  return fmt::format(R"({{"create_revision":{},"mod_revision":{},"version":{},"value":"{}","lease":{}}})",
                     kv.create_revision(), kv.mod_revision(), kv.version(), Base64(kv.value()), kv.lease());
}

std::string_view TypeOfChange(const mvccpb::KeyValue& kv, const kv::Stamp& stamp) {
  if (IsLive(kv)) return "PUT";
  return stamp.lease_expiry ? "EXPIRE" : "DELETE";
}

std::string ReadableJsonOfVersion(const mvccpb::KeyValue& kv) {
  return IsLive(kv) ? JsonLine().KeyValue(kv).Object() : "null";
}

std::string LeaseNote(const mvccpb::KeyValue& kv) {
  return kv.lease() == 0 ? "" : fmt::format(" (lease {:x})", kv.lease());
}

// What follows a key for --pretty: its lease, and below it the lines of its value. Has no final line break.
std::string PrettyContent(const mvccpb::KeyValue& before, const mvccpb::KeyValue& after) {
  std::string text = LeaseNote(IsLive(after) ? after : before) + "\n";
  if (IsLive(before) && IsLive(after)) {
    if (before.lease() != after.lease())
      text = fmt::format(" (lease {:x} -> {:x})\n", before.lease(), after.lease());
    text += PrettyChange(before.value(), after.value());
  } else if (IsLive(before) || IsLive(after)) {
    text += PrettyValue((IsLive(after) ? after : before).value(), "    ");
  }
  text.pop_back();
  return text;
}

}  // namespace

std::string ChangeReport::Word(std::string_view bytes) const {
  return context_.options().hex ? HexBytes(bytes) : QuotedUnlessPlain(bytes);
}

// Of a long value, shows the part around the offset `focus`.
std::string ChangeReport::Content(const mvccpb::KeyValue& kv, std::size_t focus) const {
  std::string_view part = kv.value();
  const std::size_t start = style_.full_values || focus < kValueBytesShown ? 0 : focus - kValueBytesShown / 4;
  if (!style_.full_values) part = part.substr(start, kValueBytesShown);
  std::string text =
      fmt::format("{}{}{}", start > 0 ? "..." : "", context_.options().hex ? HexBytes(part) : Quoted(part),
                  start + part.size() < kv.value().size() ? "..." : "");
  if (part.size() < kv.value().size()) text += fmt::format(" ({} bytes)", kv.value().size());
  return text + LeaseNote(kv);
}

absl::Status ChangeReport::Change(const mvccpb::KeyValue& kv, const kv::Stamp& stamp,
                                  const mvccpb::KeyValue& previous) {
  const std::string time = kv::FormatWallTime(stamp.time);
  if (json_lines()) {
    JsonLine line;
    line.Bytes("type", TypeOfChange(kv, stamp)).KeyValue(kv);
    if (stamp.time != kv::kUnknownTime) line.Bytes("time", time);
    if (!stamp.user.empty()) line.Bytes("user", stamp.user);
    return Item(line.Object());
  }
  if (json()) {
    return Item(fmt::format(R"({{"revision":{},"time":{},"user":{},"type":"{}","key":"{}","after":{}}})",
                            kv.mod_revision(), stamp.time == kv::kUnknownTime ? "null" : kv::JsonString(time),
                            stamp.user.empty() ? "null" : kv::JsonString(stamp.user), TypeOfChange(kv, stamp),
                            Base64(kv.key()), JsonOfVersion(kv)));
  }
  std::string content;
  if (IsLive(kv)) content = style_.pretty ? PrettyContent(previous, kv) : " " + Content(kv);
  return Item(fmt::format("{:<8} {:<24}  {:<8} {:<6} {}{}", kv.mod_revision(), time,
                          stamp.user.empty() ? "-" : QuotedUnlessPlain(stamp.user), TypeOfChange(kv, stamp),
                          Word(kv.key()), content));
}

absl::Status ChangeReport::Difference(const KeyDifference& difference) {
  const auto& [before, after] = difference;
  if (json()) {
    return Item(fmt::format(R"({{"key":"{}","before":{},"after":{}}})", Base64(before.key()),
                            JsonOfVersion(before), JsonOfVersion(after)));
  }
  if (json_lines()) {
    return Item(JsonLine()
                    .Bytes("key", before.key())
                    .Raw("before", ReadableJsonOfVersion(before))
                    .Raw("after", ReadableJsonOfVersion(after))
                    .Object());
  }
  if (style_.pretty) {
    const char mark = IsLive(before) ? '~' : '+';
    return Item(
        fmt::format("{} {}{}", IsLive(after) ? mark : '-', Word(before.key()), PrettyContent(before, after)));
  }
  if (!IsLive(before)) return Item(fmt::format("+ {} {}", Word(before.key()), Content(after)));
  if (!IsLive(after)) return Item(fmt::format("- {} {}", Word(before.key()), Content(before)));
  const auto common = static_cast<std::size_t>(std::ranges::mismatch(before.value(), after.value()).in1 -
                                               before.value().begin());
  return Item(
      fmt::format("~ {} {} -> {}", Word(before.key()), Content(before, common), Content(after, common)));
}

void ChangeReport::Gap(kv::Revision after, kv::Revision through) {
  if (json())
    out_.Append(fmt::format(R"({}{{"from":{},"to":{}}})", std::exchange(before_item_, ","), after, through));
}

absl::Status ChangeReport::Skipped(std::string_view key, std::string_view reason,
                                   std::string_view explanation) {
  if (json()) return Item(fmt::format(R"({{"key":"{}","reason":"{}"}})", Base64(key), reason));
  return Item(fmt::format("! {} is skipped: {}", Word(key), explanation));
}

void ChangeReport::BeginField(std::string_view name) {
  out_.Append(fmt::format("{}\"{}\":", std::exchange(before_field_, ","), name));
}

void ChangeReport::Field(std::string_view name, std::int64_t number) {
  if (!json()) return;
  BeginField(name);
  out_.Append(std::to_string(number));
}

void ChangeReport::BeginList(std::string_view name) {
  if (!json()) return;
  BeginField(name);
  out_.Append("[");
  before_field_ = "],";
  before_item_ = "";
}

void ChangeReport::Line(std::string_view text) {
  if (!json()) out_.Append(fmt::format("{}\n", text));
}

absl::Status ChangeReport::Item(std::string_view text) {
  empty_ = false;
  return out_.Write(json() ? fmt::format("{}{}", std::exchange(before_item_, ","), text)
                           : fmt::format("{}\n", text));
}

absl::Status ChangeReport::Finish() {
  if (json()) out_.Append(before_field_ == "]," ? "]}\n" : "}\n");
  return Flush();
}

}  // namespace cairn::ctl
