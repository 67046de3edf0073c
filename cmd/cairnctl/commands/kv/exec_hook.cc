#include "cmd/cairnctl/commands/kv/exec_hook.h"

#include <fmt/format.h>

#include "cmd/cairnctl/cli/child_process.h"
#include "cmd/cairnctl/output/go_text.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

std::string QuotedList(const std::vector<std::string>& words) {
  std::string out = "[";
  for (const std::string& word : words) {
    if (out.size() > 1) out += ' ';
    out += Quoted(word);
  }
  return out + ']';
}

}  // namespace

absl::Status RunHook(const std::vector<std::string>& command, std::int64_t revision,
                     const mvccpb::Event& event) {
  const std::vector<std::string> variables = {
      fmt::format("ETCD_WATCH_REVISION={}", revision),
      fmt::format("ETCD_WATCH_EVENT_TYPE={}",
                  event.type() == mvccpb::Event::DELETE ? "\"DELETE\"" : "\"PUT\""),
      "ETCD_WATCH_KEY=" + Quoted(event.kv().key()), "ETCD_WATCH_VALUE=" + Quoted(event.kv().value())};
  const absl::StatusOr<ChildExit> end = RunChild(command, variables);
  const std::string why = end.ok() ? end->text : std::string(MessageOf(end.status()));
  if (why.empty()) return absl::OkStatus();
  return absl::UnknownError(fmt::format("command {} error ({})", QuotedList(command), why));
}

}  // namespace cairn::ctl
