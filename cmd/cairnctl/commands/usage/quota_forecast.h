#pragma once

#include <map>
#include <string>

#include "cairn/usage.pb.h"
#include "cmd/cairnctl/cli/command_context.h"
#include "cmd/cairnctl/commands/history/differences.h"
#include "kv/model/prefix_quota.h"

namespace cairn::ctl {

// Adds up what planned writes would do to the quotas of their prefixes.
class QuotaForecast {
 public:
  struct Prefix {
    kv::PrefixUsage usage;  // After the writes.
    bool rejects = false;   // One of the puts.
  };

  // Reads the quotas. etcd and members that follow etcd reject the call, and have none.
  explicit QuotaForecast(CommandContext& context);

  [[nodiscard]] bool has_quotas() const { return !list_.quotas().empty(); }
  void Add(const KeyDifference& write);
  // The prefixes that reject a write or end above their quota.
  [[nodiscard]] std::map<std::string, Prefix> Exceeded() const;

 private:
  v1::ListQuotasResponse list_;
  std::map<std::string, Prefix> changed_;
};

// Such as "takes /a/ above its quota, to 10 bytes with history and 2 keys".
std::string ExcessText(const std::string& prefix, const kv::PrefixUsage& usage);

}  // namespace cairn::ctl
