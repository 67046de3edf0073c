#pragma once

#include <absl/synchronization/mutex.h>

#include <atomic>
#include <map>
#include <set>
#include <string>
#include <thread>

#include "cairn/diagnosis.pb.h"
#include "kv/membership/peer_survey.h"
#include "kv/node/node_metrics.h"
#include "kv/node/node_storage.h"
#include "raft/replica/group.h"
#include "raft/transport/stats.h"
#include "raft/transport/unary_request.h"

namespace cairn::kv::node {

// Runs a member's PeerSurvey on the thread "cairn-survey", records its lineage, and reports what it finds.
// Thread-safe, except for Start() and the destructor. The arguments must outlive it.
class NodeSurvey {
 public:
  NodeSurvey(const NodeStorage& storage, const raft::Group& group, raft::TlsCredentialsFor tls);

  // Call once the peer port listens.
  void Start();

  void Serve(raft::UnaryRequest request);
  // Call periodically. Not OK if the member must stop.
  absl::Status Step(const raft::TransportStats& transport);
  void Describe(cairn::v1::MemberDetails& details) const;
  void AddMetrics(api::MetricFamilies& out) const;

 private:
  void Run(const std::stop_token& stop);
  [[nodiscard]] PeerSurvey::Round AskPeers(const std::stop_token& stop);
  void Record(bool with_commit_index);
  void LogFindings();
  [[nodiscard]] std::map<raft::NodeId, std::string> Splits() const;

  const NodeStorage& storage_;
  const raft::Group& group_;
  const raft::TlsCredentialsFor tls_;
  PeerSurvey survey_;

  // The thread's own.
  raft::Lineage recorded_;
  bool record_failed_ = false;
  int leaderless_rounds_ = 0;
  std::set<std::string> logged_;
  std::string last_peer_with_data_;

  std::atomic<bool> lacks_stream_{false};
  mutable absl::Mutex mu_;
  absl::Status status_ ABSL_GUARDED_BY(mu_);
  std::jthread thread_;
};

}  // namespace cairn::kv::node
