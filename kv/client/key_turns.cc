#include "kv/client/key_turns.h"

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

bool KeyTurns::Turn::Await(std::chrono::milliseconds time, const std::stop_token& cancel,
                           const std::stop_token& lost) const {
  const auto wake = [this] {
    const std::lock_guard lock(turns_.mu_);
    place_->notify_one();
  };
  const std::stop_callback on_cancel(cancel, wake);
  const std::stop_callback on_lost(lost, wake);
  std::unique_lock lock(turns_.mu_);
  const auto is_first = [this] { return place_ == queue_->second.begin(); };
  place_->wait_for(lock, time,
                   [&] { return is_first() || cancel.stop_requested() || lost.stop_requested(); });
  return is_first();
}

}  // namespace cairn::kv::client
