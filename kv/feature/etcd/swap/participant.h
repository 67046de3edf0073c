#pragma once

#include <absl/time/time.h>

#include <string>

#include "kv/feature/etcd/swap/comparison.h"
#include "kv/feature/etcd/swap/converted_store.h"
#include "kv/feature/etcd/swap/layout.h"
#include "kv/feature/etcd/swap/peers.h"
#include "kv/model/monotonic_time.h"

namespace cairn::kv::etcd::swap {

// Carries out one member's part of the agreement, on its disk and the peer port. One thread, apart from those
// of its PeerServer. What the dependencies refer to must outlive it.
class Participant {
 public:
  struct Dependencies {
    const Settings& settings;
    const SwapEnvironment& environment;
    const Layout& layout;
    EtcdFiles& etcd;
    DirectoryOwner self;
    Progress progress;
  };

  explicit Participant(Dependencies dependencies) : deps_(std::move(dependencies)) {}

  // Returns the directory of the chosen store, which is closed when this object is destroyed.
  absl::StatusOr<std::string> Run();

 private:
  [[nodiscard]] ConvertedStore StoreIn(std::string directory) const {
    return {.directory = std::move(directory), .options = deps_.environment.database};
  }
  absl::Status Recover();
  absl::StatusOr<SwapPeers::Poll> Exchange();
  absl::Status Step();
  absl::Status Promise(const Ballot& ballot);
  absl::Status Propose(const SwapPeers::Poll& poll);
  // Builds `store` from this member's database and the log of `proposer`, which may be this member. Stores
  // built for one log are equal unless etcd's members differ. There is a store only if the summary is
  // COMPLETE. Unavailable: the proposer did not respond.
  absl::StatusOr<v1::DataSummary> BuildCandidate(const ConvertedStore& store, const State& proposer);
  absl::Status OfferCandidate(const State& proposer);
  absl::Status Answer(const State& proposer);
  void WithdrawCandidate();
  absl::Status AcceptCandidate(const DataComparison::Verdict& verdict, const SwapPeers::Poll& poll);
  void NoteProblem(const DataComparison::Verdict& verdict);
  // Replaces the candidate with the store that `member` offers. Nullopt: try again.
  absl::StatusOr<std::optional<v1::StoreOrigin>> Fetch(std::uint64_t member);
  absl::Status Copy(std::uint64_t member, bool is_chosen);
  absl::Status OfferAcceptedStore();
  absl::Status Commit();
  void Wait(const SwapPeers::Poll& poll);

  const Dependencies deps_;
  State state_ = deps_.etcd.InitialState();
  Agreement agreement_;
  DataComparison comparison_;
  PeerServer server_{deps_.self, deps_.etcd};
  SwapPeers peers_{deps_.self, deps_.environment};
  std::optional<std::string> chosen_;
  std::string reported_problem_;
  MonotonicTime next_report_;
};

}  // namespace cairn::kv::etcd::swap
