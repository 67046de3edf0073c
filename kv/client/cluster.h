#pragma once

#include "kv/client/call.h"

namespace cairn::kv::client {

enum class MemberKind { kVoter, kLearner };

// Who the members are, and who is to be one. Thread-safe.
//
// A change is asked for once (call.h): where its outcome is unknown, MemberList() knows.
class Cluster {
 public:
  explicit Cluster(Caller& caller) : caller_(caller) {}  // `caller` must outlive it.

  absl::StatusOr<pb::MemberListResponse> MemberList(const CallOptions& options = {});
  // One that is to be started now; a learner gets the data and has no vote.
  absl::StatusOr<pb::MemberAddResponse> MemberAdd(const std::vector<std::string>& peer_urls, MemberKind kind,
                                                  const CallOptions& options = {});
  absl::StatusOr<pb::MemberRemoveResponse> MemberRemove(std::uint64_t member,
                                                        const CallOptions& options = {});
  absl::StatusOr<pb::MemberUpdateResponse> MemberUpdate(std::uint64_t member,
                                                        const std::vector<std::string>& peer_urls,
                                                        const CallOptions& options = {});
  // A learner that has caught up votes from now on.
  absl::StatusOr<pb::MemberPromoteResponse> MemberPromote(std::uint64_t learner,
                                                          const CallOptions& options = {});
  // The same, and in the same moment `old_member` is no member any more. Only cairn can.
  absl::StatusOr<v1::ReplaceResponse> MemberReplace(std::uint64_t old_member, std::uint64_t learner,
                                                    const CallOptions& options = {});

 private:
  Caller& caller_;
};

// Where the members take clients, in the order of the list; learners too. An error if one is unusable.
absl::StatusOr<std::vector<Endpoint>> ClientEndpoints(const pb::MemberListResponse& members,
                                                      const TlsCredentials& tls = nullptr);

}  // namespace cairn::kv::client
