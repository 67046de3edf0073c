#pragma once

#include <absl/status/status.h>

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "etcd/rpc.pb.h"
#include "kv/model/command.h"
#include "raft/core/entry.h"
#include "tests/sim/reference_auth.h"

namespace cairn::sim {

// The result of applying an entry.
struct Outcome {
  absl::Status status;
  std::int64_t revision = 0;
  std::string body = {};  // The response without its header.
};

// A simple, independent model of the store that keeps every version. It supports only the requests that
// simulated clients send, and asserts on others.
class ReferenceStore {
 public:
  struct Version {
    std::int64_t mod = 0;
    std::int64_t create = 0;
    std::int64_t version = 0;  // 0: deleted.
    std::int64_t lease = 0;
    std::string value = {};
  };
  using Versions = std::vector<Version>;  // Ascending by revision.
  struct Change {
    const std::string* key;
    std::size_t version;  // Index into the key's versions.
  };
  struct Lease {
    std::int64_t ttl = 0;
    std::uint64_t deadline = 0;  // Cluster time.
  };

  struct Session {
    std::int64_t ttl = 0;
    std::uint64_t deadline = 0;
    std::uint64_t responded = 0;
    std::map<std::uint64_t, Outcome> responses = {};
    std::string owner = {};
  };

  // The revisions that a range may ask for.
  struct Readable {
    std::int64_t oldest = -1;
    std::int64_t newest = 1;

    [[nodiscard]] absl::Status Check(std::int64_t wanted) const;
  };

  // Applies the next committed entry.
  Outcome Apply(const raft::Entry& entry);

  [[nodiscard]] std::int64_t revision() const { return static_cast<std::int64_t>(changes_.size()) - 1; }
  [[nodiscard]] std::int64_t compacted() const { return compacted_; }
  [[nodiscard]] Readable readable() const { return {.oldest = compacted_, .newest = revision()}; }
  [[nodiscard]] bool no_space() const { return alarms_.contains(etcdserverpb::NOSPACE); }
  [[nodiscard]] std::uint64_t FirstDeadlineOf(std::int64_t lease) const { return first_deadlines_.at(lease); }
  [[nodiscard]] const ReferenceAuth& auth() const { return auth_; }
  [[nodiscard]] const std::map<std::int64_t, Lease>& leases() const { return leases_; }
  // Every size that has been in force, oldest first.
  [[nodiscard]] const std::vector<std::uint32_t>& declared_sizes() const { return declared_sizes_; }
  // The leases that the last entry expired.
  [[nodiscard]] const std::vector<std::int64_t>& expired() const { return expired_; }

  // Reads at `revision`, unless the request names one. Supports key, range_end and count_only.
  [[nodiscard]] etcdserverpb::RangeResponse Range(const etcdserverpb::RangeRequest& request,
                                                  std::int64_t revision) const;

  // The changes of one revision, in execution order.
  [[nodiscard]] const std::vector<Change>& ChangesAt(std::int64_t revision) const {
    return changes_.at(static_cast<std::size_t>(revision));
  }
  [[nodiscard]] const Versions& VersionsOf(const std::string& key) const { return keys_.at(key); }

 private:
  Outcome ApplyCommand(const kv::Command& command, std::uint64_t time);
  [[nodiscard]] absl::Status Authorize(const kv::Command& command) const;
  [[nodiscard]] bool Permits(const kv::Command& command) const;
  Outcome InSession(std::string_view body, std::uint64_t time);
  Outcome OpenSession(std::string_view body, std::uint64_t time);
  Outcome Txn(const etcdserverpb::TxnRequest& txn);
  Outcome Grant(const etcdserverpb::LeaseGrantRequest& request, std::uint64_t time);
  Outcome Revoke(std::int64_t id);
  Outcome Renew(std::string_view body, std::uint64_t time);
  Outcome Expire(std::string_view body, std::uint64_t time);
  Outcome DeclareSize(std::string_view body);
  Outcome Compact(std::int64_t revision);
  Outcome Alarm(const etcdserverpb::AlarmRequest& request);

  // Steps of the current request. Its first change creates the next revision.
  void Put(const etcdserverpb::PutRequest& put, etcdserverpb::PutResponse& response);
  std::int64_t Delete(std::string_view key, std::string_view range_end);
  void DeleteAttached(std::int64_t lease);
  void Add(const std::string& key, Version version);
  [[nodiscard]] bool Holds(const etcdserverpb::Compare& compare) const;
  [[nodiscard]] const Version* Live(const std::string& key) const;
  [[nodiscard]] Outcome Success(std::string body) const {
    return {.status = absl::OkStatus(), .revision = revision(), .body = std::move(body)};
  }

  std::map<std::string, Versions, std::less<>> keys_;
  std::vector<std::vector<Change>> changes_{{}, {}};  // By revision; 0 and 1 are empty.
  bool open_ = false;                                 // The current request has created a revision.
  std::int64_t compacted_ = -1;
  std::map<std::int64_t, Lease> leases_;
  std::map<std::int64_t, std::uint64_t> first_deadlines_;  // For every lease ever granted.
  std::vector<std::int64_t> expired_;
  std::map<std::int64_t, Session> sessions_;
  std::set<etcdserverpb::AlarmType> alarms_;
  std::vector<std::uint32_t> declared_sizes_;
  ReferenceAuth auth_;
  kv::Principal principal_;  // The current entry's user.
};

}  // namespace cairn::sim
