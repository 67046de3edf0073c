#pragma once

#include <sys/types.h>

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace cairn::jepsen {

class DialerSearch {
 public:
  // Finds the process that owns the loopback TCP connection from `port` to `to_port`, if it is still open.
  // The candidates must belong to this user, unless the caller is root.
  std::optional<pid_t> Find(std::uint16_t port, std::uint16_t to_port, const std::vector<pid_t>& among);

 private:
  // As last read from /proc. That is slow, so one reading serves all connections that were queued by then.
  std::map<pid_t, std::set<std::string>> files_;
};

}  // namespace cairn::jepsen
