#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "kv/etcd/swap/peer_server.h"
#include "kv/model/progress.h"

namespace cairn::kv::etcd::swap {

// A converting member's calls to the others. They block. One thread; `environment` must outlive it.
class SwapPeers {
 public:
  // In random order, so that a source that fails is not the only one tried.
  struct Poll {
    std::vector<State> converting;
    std::vector<std::uint64_t> running;  // These members have the chosen store.
  };

  // Every failure is Unavailable. It must not outlive this object.
  using Connection = std::function<absl::StatusOr<v1::ComparisonResponse>(const v1::ComparisonRequest&)>;

  SwapPeers(const DirectoryOwner& self, const SwapEnvironment& environment)
      : self_(self), environment_(environment) {}

  // Sends `own` to every known peer. Fails if one is still etcd, or reports that this member was removed.
  absl::StatusOr<Poll> Exchange(const State& own, PeerServer& server);
  // Names the members that were missing from the last poll, with the causes.
  [[nodiscard]] std::string DescribeMissing() const;
  absl::Status CopyStore(std::uint64_t member, const std::string& directory, const Progress& progress) const;
  [[nodiscard]] absl::StatusOr<Connection> Connect(std::uint64_t member) const;

 private:
  struct Peer {
    std::uint64_t id = 0;
    std::string name;
    repair::Response response = absl::UnavailableError("not called yet");
  };

  [[nodiscard]] v1::RepairRequest NewRequest() const;
  [[nodiscard]] absl::StatusOr<std::string> UrlOf(std::uint64_t member) const;
  void Learn(const State& state);
  void CallAll(const State& own);

  const DirectoryOwner self_;
  const SwapEnvironment& environment_;
  std::map<std::string, Peer> peers_;  // By URL.
};

}  // namespace cairn::kv::etcd::swap
