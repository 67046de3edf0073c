// Builds requests from the flags and arguments of get, put, del, watch and member list. `txn` uses them too.

#pragma once

#include <absl/status/statusor.h>

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cmd/cairnctl/cli/flags.h"
#include "cmd/cairnctl/output/printer.h"
#include "kv/client/watch.h"

namespace cairn::ctl {

struct GetFlags {
  std::string consistency = "l";
  std::string order;
  std::string sort_by;
  std::int64_t limit = 0;
  std::int64_t revision = 0;
  bool prefix = false;
  bool from_key = false;
  bool keys_only = false;
  bool count_only = false;
  bool value_only = false;
  std::int64_t min_create_revision = 0;
  std::int64_t max_create_revision = 0;
  std::int64_t min_mod_revision = 0;
  std::int64_t max_mod_revision = 0;

  void AddTo(FlagSet& flags);
  absl::StatusOr<pb::RangeRequest> Request(const std::vector<std::string>& arguments) const;
};

struct PutFlags {
  std::string lease = "0";
  bool prev_kv = false;
  bool ignore_value = false;
  bool ignore_lease = false;

  void AddTo(FlagSet& flags);
  // Whether the value has to come from standard input.
  bool WantsInput(const std::vector<std::string>& arguments) const {
    return arguments.size() == 1 && !ignore_value;
  }
  // REQUIRES: !WantsInput(arguments).
  absl::StatusOr<pb::PutRequest> Request(const std::vector<std::string>& arguments) const;
};

struct DelFlags {
  bool prefix = false;
  bool from_key = false;
  bool prev_kv = false;
  bool range = false;

  void AddTo(FlagSet& flags);
  absl::StatusOr<pb::DeleteRangeRequest> Request(const std::vector<std::string>& arguments) const;
};

struct MemberListFlags {
  std::string consistency = "l";

  void AddTo(FlagSet& flags);
  absl::StatusOr<pb::MemberListRequest> Request() const;
};

// The key and range end for --prefix or --from-key. An empty argument selects all keys.
struct KeySpan {
  std::string key;
  std::string end;
};
KeySpan PrefixSpan(const std::string& key);
KeySpan FromKeySpan(const std::string& key);

// Rejects a command line whose last two arguments make a range only by a slip. `key` is the index of the
// first of them.
absl::Status RejectAccidentalRange(const FlagSet& given, std::size_t key = 0);
absl::Status RejectAccidentalWatchRange(const FlagSet& given);

// Whether a request was rejected for its size or its number of operations.
bool ExceedsMemberLimits(const absl::Status& status);

// Flags of one watch, given on the command line or on a line of the interactive mode.
struct WatchFlags {
  bool prefix = false;
  std::int64_t revision = 0;
  bool prev_kv = false;
  bool progress_notify = false;
  bool initial = false;

  void AddTo(FlagSet& flags);
};

// A watch and the optional command to run for each event.
struct WatchPlan {
  kv::client::WatchOptions options;
  std::vector<std::string> command;
  bool initial = false;  // The present keys come first.
};

// Key and range end from the environment, for when there are no arguments: <PREFIX>_WATCH_KEY and
// <PREFIX>_WATCH_RANGE_END, where PREFIX is CAIRNCTL or ETCDCTL.
struct WatchEnvironment {
  std::string key;
  std::string range_end;
};
absl::StatusOr<WatchEnvironment> ReadWatchEnvironment(
    const std::function<std::optional<std::string>(const std::string&)>& environment);

// [key] [range_end] [-- command arguments…]
absl::StatusOr<WatchPlan> MakeWatchPlan(const WatchFlags& flags, const FlagSet::Parsed& parsed,
                                        const WatchEnvironment& environment);

}  // namespace cairn::ctl
