#include "kv/client/subscription.h"

#include <absl/memory/memory.h>

#include "kv/client/watch_loop.h"
#include "raft/base/status.h"

namespace cairn::kv::client {

absl::StatusOr<std::unique_ptr<Subscription>> Subscription::Open(Client& client,
                                                                 SubscriptionOptions options) {
  if (options.check_interval.count() <= 0)
    return absl::InvalidArgumentError("check_interval must be positive");
  WatchLoop& loop = client.watch_loop();
  const auto subscriber = std::make_shared<Subscriber>(std::move(options));
  const WatchOptions& watch = subscriber->options.watch;
  const bool lists = watch.start_revision == 0 && subscriber->options.on_list;
  if (lists) {
    const SteadyTime asked = std::chrono::steady_clock::now();
    CAIRN_ASSIGN_OR_RETURN(pb::RangeResponse keys,
                           client.kv().List(watch.key, watch.range_end, subscriber->options.call));
    const pb::ResponseHeader header = keys.header();
    subscriber->options.on_list(keys);
    subscriber->OnListed(header, asked);
  }
  auto subscription = absl::WrapUnique(new Subscription(loop, subscriber));
  loop.Add(subscriber);
  if (watch.start_revision == 0 && !lists)
    CAIRN_RETURN_IF_ERROR(loop.WaitFor(*subscriber, 1, watch.first_open_timeout));
  return subscription;
}

Subscription::~Subscription() { loop_.Remove(subscriber_); }

std::int64_t Subscription::revision() const { return loop_.StateOf(*subscriber_).revision; }

std::chrono::milliseconds Subscription::staleness() const {
  const std::optional<SteadyTime> current_at = loop_.StateOf(*subscriber_).current_at;
  if (!current_at) return std::chrono::milliseconds::max();
  return std::chrono::ceil<std::chrono::milliseconds>(std::chrono::steady_clock::now() - *current_at);
}

absl::Status Subscription::status() const { return loop_.StateOf(*subscriber_).failure; }

absl::Status Subscription::WaitFor(std::int64_t revision, std::chrono::milliseconds timeout) const {
  return loop_.WaitFor(*subscriber_, revision, timeout);
}

}  // namespace cairn::kv::client
