#pragma once

#include "kv/client/call.h"

namespace cairn::kv::client {

enum class MemberKind { kVoter, kLearner };

// Lists and changes the cluster's members. Thread-safe.
//
// Adding, removing and promoting are not retried after an unknown outcome; check MemberList() then.
class Cluster {
 public:
  explicit Cluster(Caller& caller) : caller_(caller) {}  // `caller` must outlive it.

  absl::StatusOr<pb::MemberListResponse> MemberList(const CallOptions& options = {});
  // Adds a member, which must then be started. A learner replicates but does not vote.
  absl::StatusOr<pb::MemberAddResponse> MemberAdd(const std::vector<std::string>& peer_urls, MemberKind kind,
                                                  const CallOptions& options = {});
  absl::StatusOr<pb::MemberRemoveResponse> MemberRemove(std::uint64_t member,
                                                        const CallOptions& options = {});
  absl::StatusOr<pb::MemberUpdateResponse> MemberUpdate(std::uint64_t member,
                                                        const std::vector<std::string>& peer_urls,
                                                        const CallOptions& options = {});
  // Makes a learner that has caught up a voter.
  absl::StatusOr<pb::MemberPromoteResponse> MemberPromote(std::uint64_t learner,
                                                          const CallOptions& options = {});
  // Atomically promotes `learner` and removes `old_member`. Not supported by etcd.
  absl::StatusOr<v1::ReplaceResponse> MemberReplace(std::uint64_t old_member, std::uint64_t learner,
                                                    const CallOptions& options = {});
  // Declares the number of voters of a self-managed cluster; 0 only reports. Not in etcd.
  absl::StatusOr<v1::ResizeResponse> Resize(std::uint32_t size, const CallOptions& options = {});

 private:
  Caller& caller_;
};

// The client URLs of all members, including learners, in list order. Fails if one is invalid.
absl::StatusOr<std::vector<Endpoint>> ClientEndpoints(const pb::MemberListResponse& members,
                                                      const TlsCredentials& tls = nullptr);

}  // namespace cairn::kv::client
