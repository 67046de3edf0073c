#pragma once

#include <absl/status/status.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "kv/client/call.h"
#include "kv/client/proto.h"

namespace cairn::kv::client {

struct WatchOptions {
  std::string key = {};
  std::string range_end = {};             // Empty: only the key. One zero byte: all keys from it on.
  std::int64_t start_revision = 0;        // Inclusive; 0 watches future changes only.
  bool prev_kv = false;                   // Events include the previous key-value pair.
  bool progress_notify = false;           // Next() returns periodic progress notifications.
  std::optional<std::size_t> first = {};  // The endpoint to try first.
  // Fail over if a member does not confirm the watch within this time.
  std::chrono::milliseconds open_timeout{3000};
  // The watch fails if no member has confirmed it within this time. Once confirmed, it retries forever.
  std::chrono::milliseconds first_open_timeout{5000};
};

// The callbacks of all subscriptions of a client run on one thread, with no lock held, so one that blocks
// delays the others. They may make calls, and open and destroy subscriptions. Any may be empty.
struct SubscriptionOptions {
  // Its `first` and `open_timeout` are not used.
  WatchOptions watch = {};
  // Gets the events of whole revisions, and with `watch.progress_notify` also responses without any.
  std::function<void(pb::WatchResponse& response)> on_events = {};
  // If set, the subscription never ends. It reads all keys of the range again whenever it cannot continue, as
  // after a compaction or a restart of its member, and passes them here. Without a start revision, Open()
  // passes the first list itself.
  std::function<void(pb::RangeResponse& keys)> on_list = {};
  // Without `on_list`, gets the error that ends the subscription, as from Watcher::Next().
  std::function<void(const absl::Status& status)> on_end = {};
  // How often a linearizable read confirms that it is current. One read serves all subscriptions.
  std::chrono::milliseconds check_interval{2000};
  CallOptions call = {};  // For each page of a list.
};

}  // namespace cairn::kv::client
