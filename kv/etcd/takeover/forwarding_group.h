#pragma once

#include <absl/synchronization/mutex.h>

#include <vector>

#include "kv/etcd/takeover/forwarder.h"

namespace cairn::kv::etcd::takeover {

// The Raft group as the API sees it. While etcd is the authority, clients' writes and renewals go there, and
// a read barrier covers both clusters. Locks, elections and the gateway therefore need no code of their own.
// Thread-safe.
class ForwardingGroup final : public raft::DelegatingGroup {
 public:
  explicit ForwardingGroup(Forwarder& forwarder)
      : DelegatingGroup(forwarder.local.group()), forwarder_(forwarder) {}

  void Propose(Payload command, raft::ProposeDone done) override;
  void ReadBarrier(raft::ReadDone done) override;
  void Submit(raft::Requests requests) override {
    HasTakenOver(local_.phase()) ? group_.Submit(std::move(requests)) : Group::Submit(std::move(requests));
  }

 private:
  Forwarded Write(const UserCommand& request, absl::Time deadline);
  Forwarded Renew(std::string_view body, absl::Time deadline);
  void ConfirmReads(absl::Time deadline);

  Forwarder& forwarder_;
  LocalGroup& local_ = forwarder_.local;
  raft::Group& group_ = local_.group();
  absl::Mutex mu_;
  std::vector<raft::ReadDone> reads_ ABSL_GUARDED_BY(mu_);  // Not empty: a job is queued for them.
};

}  // namespace cairn::kv::etcd::takeover
