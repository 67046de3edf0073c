#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "cmd/cairnctl/cli/command_context.h"
#include "cmd/cairnctl/commands/history/differences.h"
#include "kv/model/stamp.h"

namespace cairn::ctl {

// Streams the output of history, diff and undo, as lines of escaped text, as JSON lines or as one JSON
// object.
class ChangeReport {
 public:
  struct Style {
    bool full_values = false;
    bool pretty = false;  // Shows decoded values, or their changed lines, below the keys.
  };

  ChangeReport(CommandContext& context, Style style) : context_(context), style_(style), out_(context) {}

  [[nodiscard]] bool json() const { return context_.options().format == "json"; }
  [[nodiscard]] bool json_lines() const { return context_.options().format == "jsonl"; }
  [[nodiscard]] bool pretty() const { return style_.pretty; }
  [[nodiscard]] bool empty() const { return empty_; }

  // These two appear only in JSON. A list ends where the next field or list begins.
  void Field(std::string_view name, std::int64_t number);
  void BeginList(std::string_view name);
  // Appears only in text.
  void Line(std::string_view text);

  // Only the pretty style uses `previous`, which is empty if the version before is unknown.
  absl::Status Change(const mvccpb::KeyValue& kv, const kv::Stamp& stamp, const mvccpb::KeyValue& previous);
  absl::Status Difference(const KeyDifference& difference);
  // Appears only in JSON.
  void Gap(kv::Revision after, kv::Revision through);
  absl::Status Skipped(std::string_view key, std::string_view reason, std::string_view explanation);

  absl::Status Flush() { return out_.Flush(); }
  absl::Status Finish();

 private:
  void BeginField(std::string_view name);
  absl::Status Item(std::string_view text);
  [[nodiscard]] std::string Word(std::string_view bytes) const;
  [[nodiscard]] std::string Content(const mvccpb::KeyValue& kv, std::size_t focus = 0) const;

  CommandContext& context_;
  const Style style_;
  BufferedOutput out_;
  bool empty_ = true;
  std::string_view before_field_ = "{";
  std::string_view before_item_;
};

}  // namespace cairn::ctl
