#pragma once

#include <absl/strings/str_split.h>

#include "cmd/cairnctl/cli/command_context.h"
#include "kv/etcd/compare/members.h"

namespace cairn::ctl {

// The cluster of --endpoints. REQUIRES: CommandContext::PrepareClient() returned OK.
inline kv::etcd::compare::Access AccessOf(const CommandContext& context) {
  return {.urls = absl::StrSplit(context.options().endpoints, ',', absl::SkipEmpty()),
          .tls = context.tls(),
          .channel = context.channel_options(),
          .call = context.call_options()};
}

}  // namespace cairn::ctl
