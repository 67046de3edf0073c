#include "kv/client/recipes/service_view.h"

#include "raft/base/status.h"

namespace cairn::kv::client::recipes {

std::shared_ptr<const Instances> ServiceView::instances() const {
  const absl::MutexLock lock(&mu_);
  return instances_;
}

absl::Status ServiceView::Start(Client& client) {
  const CacheOptions options{.on_change = [this](std::span<const mvccpb::Event> changes) { Apply(changes); },
                             .check_interval = options_.resync_interval,
                             .call = options_.call};
  CAIRN_ASSIGN_OR_RETURN(cache_, Cache::Open(client, prefix_, options));
  return absl::OkStatus();
}

void ServiceView::Apply(std::span<const mvccpb::Event> changes) {
  for (const mvccpb::Event& change : changes) {
    const mvccpb::KeyValue& kv = change.kv();
    if (!kv.key().starts_with(prefix_)) continue;
    const std::string id = kv.key().substr(prefix_.size());
    by_id_.erase(id);
    // A deletion has an empty value, which does not decode.
    if (std::optional<Instance> instance = DecodeInstance(id, kv.value())) by_id_[id] = *std::move(instance);
  }
  const auto list = std::make_shared<Instances>();
  for (const auto& [id, instance] : by_id_) list->push_back(instance);
  if (const auto before = instances(); before != nullptr && *before == *list) return;
  {
    const absl::MutexLock lock(&mu_);
    instances_ = list;
  }
  if (options_.on_change) options_.on_change(*list);
}

}  // namespace cairn::kv::client::recipes
