#include "cmd/cairnctl/commands/lease/lease_arguments.h"

#include <fmt/format.h>

#include "cmd/cairnctl/cli/exit_code.h"
#include "cmd/cairnctl/commands/lease/held_key.h"
#include "cmd/cairnctl/output/go_text.h"
#include "raft/base/status.h"

namespace cairn::ctl {

absl::StatusOr<std::int64_t> LeaseArgument(const std::vector<std::string>& arguments,
                                           const std::string& missing) {
  if (arguments.size() != 1) return BadArguments(missing);
  absl::StatusOr<std::int64_t> id = ParseInt(arguments[0], 16);
  if (id.ok()) return id;
  return BadArguments(fmt::format("bad lease ID arg ({}), expecting ID in Hex", MessageOf(id.status())));
}

absl::Status FailedTo(std::string_view what, const absl::Status& why) {
  return WithMessage(why, fmt::format("failed to {} ({})", what, MessageOf(why)));
}

}  // namespace cairn::ctl
