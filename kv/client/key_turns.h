#pragma once

#include <absl/status/statusor.h>

#include <condition_variable>
#include <list>
#include <map>
#include <mutex>
#include <string>

#include "kv/client/wait.h"

namespace cairn::kv::client {

// Admits the threads of one process to a key one at a time, in the order of their arrival. Thread-safe.
class KeyTurns {
  using Queue = std::list<std::condition_variable>;  // The front has the turn.
  using Queues = std::map<std::string, Queue>;

 public:
  // A place in a key's queue, from construction to destruction. The KeyTurns must outlive it.
  class Turn {
   public:
    Turn(KeyTurns& turns, const std::string& key);
    ~Turn();

    Turn(const Turn&) = delete;
    Turn& operator=(const Turn&) = delete;

    [[nodiscard]] bool is_due() const;
    // Waits until it is due. The error is that of Wait::WhyToStop().
    absl::Status Await(const Wait& wait) const;

   private:
    KeyTurns& turns_;
    Queues::iterator queue_;
    Queue::iterator place_;
  };

 private:
  std::mutex mu_;
  Queues queues_;  // Invariant: none is empty.
};

}  // namespace cairn::kv::client
