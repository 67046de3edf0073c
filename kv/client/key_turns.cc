#include "kv/client/key_turns.h"

#include <stop_token>

#include "raft/base/status.h"

namespace cairn::kv::client {

KeyTurns::Turn::Turn(KeyTurns& turns, const std::string& key) : turns_(turns) {
  const std::lock_guard lock(turns_.mu_);
  queue_ = turns_.queues_.try_emplace(key).first;
  place_ = queue_->second.emplace(queue_->second.end());
}

KeyTurns::Turn::~Turn() {
  const std::lock_guard lock(turns_.mu_);
  Queue& queue = queue_->second;
  queue.erase(place_);
  if (queue.empty()) {
    turns_.queues_.erase(queue_);
  } else {
    queue.front().notify_one();
  }
}

bool KeyTurns::Turn::is_due() const {
  const std::lock_guard lock(turns_.mu_);
  return place_ == queue_->second.begin();
}

absl::Status KeyTurns::Turn::Await(const Wait& wait) const {
  const auto wake = [this] {
    const std::lock_guard lock(turns_.mu_);
    place_->notify_one();
  };
  const std::stop_callback on_cancel(wait.cancelled(), wake);
  const std::stop_callback on_lost(wait.lost(), wake);
  std::unique_lock lock(turns_.mu_);
  while (place_ != queue_->second.begin()) {
    CAIRN_RETURN_IF_ERROR(wait.WhyToStop());
    place_->wait_for(lock, wait.Left());
  }
  return absl::OkStatus();
}

}  // namespace cairn::kv::client
