#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "jepsen/checker/analysis.h"

namespace cairn::jepsen {

// The history of the serializable workload. Its keys do not exist initially, and are never deleted.
struct SerializableHistory {
  struct Put {
    Call call;
    std::string key;
    std::string value;  // Unique.
  };
  struct KeyValue {
    std::string key;
    std::string value;
    std::int64_t mod_revision = 0;
  };
  // All keys, from a serializable read, a cache or a restored snapshot.
  struct Read {
    Call call;
    std::vector<KeyValue> kvs;
    bool may_lack = true;  // False for a snapshot that came without a warning.
  };

  std::vector<Put> puts;
  std::vector<Read> reads;
};

// Checks that each read returns the state at its header revision, however old that is. O(n log n). Rules:
//
//   unwritten value  no put that began before the read ended, and did not fail, has that key and value
//   wrong revision   a put has two revisions, or two puts have one
//   not a state      a key lacks the last put up to the header revision, or has a later one
//   stale snapshot   it came without a warning, and lacks a put that was acknowledged before it began
Analysis CheckSerializableReads(const SerializableHistory& history);

}  // namespace cairn::jepsen
