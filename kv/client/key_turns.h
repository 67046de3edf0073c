#pragma once

#include <chrono>
#include <condition_variable>
#include <list>
#include <map>
#include <mutex>
#include <stop_token>
#include <string>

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
    // Waits until it is due, `time` has passed or a token is signalled. Returns whether it is due.
    [[nodiscard]] bool Await(std::chrono::milliseconds time, const std::stop_token& cancel = {},
                             const std::stop_token& lost = {}) const;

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
