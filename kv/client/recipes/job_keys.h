#pragma once

#include <fmt/format.h>

#include <string>

#include "kv/client/recipes/transaction.h"

namespace cairn::kv::client::recipes {

// The keys of a job queue.
//
// Jobs wait in FIFO lists: list N holds those that wait for attempt N, and list 0 the dead letters. All jobs
// of a list have the same backoff, so its head is due first. Entries are found by the head and tail counters,
// never by a scan, so neither the backlog nor tombstones add cost.
//
// Invariant: a job with a payload key is in exactly one list or one claim.
struct JobKeys {
  static constexpr int kDeadList = 0;
  static constexpr int kNewList = 1;

  std::string Payload(const std::string& id) const { return root + "payload/" + id; }
  std::string Error(const std::string& id) const { return root + "error/" + id; }
  // Holds the token of the claim that completed the job.
  std::string Done(const std::string& id) const { return root + "done/" + id; }

  std::string Counters() const { return root + "counters/"; }
  std::string Heads() const { return Counters() + "head/"; }
  std::string Head(int list) const { return fmt::format("{}{:03}", Heads(), list); }
  std::string Tail(int list) const { return fmt::format("{}tail/{:03}", Counters(), list); }
  // The prefix of "id" and, for a retry, "time": when the entry was appended, in Unix milliseconds.
  std::string Entry(int list, std::int64_t position) const {
    return NumberedKey(fmt::format("{}lists/{:03}/", root, list), position) + "/";
  }

  std::string Claims() const { return root + "claims/"; }
  // The prefix of "id", "attempt" and "lease". Only the last expires; the others then tell what to requeue.
  // Named by session, not by job, so that finished jobs leave no tombstones in the range that recovery scans.
  std::string Claim(std::int64_t lease) const { return fmt::format("{}{:x}/", Claims(), lease); }

  std::string root;
};

}  // namespace cairn::kv::client::recipes
