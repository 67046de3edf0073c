#include "jepsen/nemesis/nemesis.h"

#include <fmt/format.h>

#include <algorithm>
#include <future>
#include <utility>
#include <vector>

#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

class FunctionNemesis final : public Nemesis {
 public:
  explicit FunctionNemesis(FaultFunction inject) : inject_(inject) {}

  absl::StatusOr<FaultRecord> Begin(TortureCluster& cluster, Rng& rng) override {
    CAIRN_ASSIGN_OR_RETURN(FaultRecord record, inject_(cluster, rng));
    heal_ = std::exchange(record.heal, nullptr);
    outcome_ = std::exchange(record.outcome, "");  // It counts only if End() succeeds.
    return record;
  }
  absl::Status End(TortureCluster& /*cluster*/) override { return heal_ ? heal_() : absl::OkStatus(); }
  std::string outcome() const override { return outcome_; }

 private:
  const FaultFunction inject_;
  Healer heal_;
  std::string outcome_;
};

}  // namespace

std::unique_ptr<Nemesis> MakeNemesis(FaultFunction inject) {
  return std::make_unique<FunctionNemesis>(inject);
}

std::unique_ptr<Nemesis> MakeNemesis(const NemesisKind& kind) {
  if (const NemesisFactory* const make = std::get_if<NemesisFactory>(&kind.fault)) return (*make)();
  return MakeNemesis(std::get<FaultFunction>(kind.fault));
}

std::size_t PickVictim(TortureCluster& cluster, Rng& rng) {
  if (rng.Chance(1, 2)) {
    // Without a leader, fall back to a random member.
    if (const auto leader = cluster.FindLeader(std::chrono::milliseconds(500)); leader.ok()) return *leader;
  }
  return rng.Below(cluster.size());
}

std::vector<std::size_t> PickVictims(TortureCluster& cluster, Rng& rng) {
  std::vector<std::size_t> victims = {PickVictim(cluster, rng)};
  const std::uint64_t dice = rng.Below(10);
  for (std::size_t node = 0; node < cluster.size() && dice < 4; ++node) {
    const bool all = dice < 2;
    if (node != victims.front() && (all || rng.Chance(1, 2))) victims.push_back(node);
  }
  std::erase_if(victims, [&](std::size_t node) { return !cluster.node(node).running(); });
  std::ranges::sort(victims);
  return victims;
}

std::size_t PickOther(const TortureCluster& cluster, std::size_t node, Rng& rng) {
  return (node + rng.Between(1, cluster.size() - 1)) % cluster.size();
}

std::string NamesOf(const std::vector<std::size_t>& nodes) {
  std::string names;
  for (const std::size_t node : nodes) names += fmt::format("{}n{}", names.empty() ? "" : ", ", node + 1);
  return names;
}

FaultRecord FaultAt(const std::vector<std::size_t>& nodes, std::string_view action, Healer heal) {
  FaultRecord record{.node = std::nullopt,
                     .detail = fmt::format("{}{}{}", NamesOf(nodes), nodes.empty() ? "" : " ", action),
                     .heal = std::move(heal)};
  if (nodes.size() == 1) record.node = nodes.front();
  return record;
}

FaultRecord Missed(const std::vector<std::size_t>& nodes, std::string_view why, Healer heal) {
  FaultRecord record = FaultAt(nodes, why, std::move(heal));
  record.missed = true;
  return record;
}

Healer ThenStart(TortureCluster& cluster, const std::vector<std::size_t>& nodes) {
  return [&cluster, nodes]() -> absl::Status {
    for (const std::size_t node : nodes) CAIRN_RETURN_IF_ERROR(cluster.Start(node));
    return absl::OkStatus();
  };
}

Healer ThenOpenGates(TortureCluster& cluster, const std::vector<std::size_t>& nodes) {
  return [&cluster, nodes] {
    for (const std::size_t node : nodes) cluster.node(node).gate().Open();
    return absl::OkStatus();
  };
}

Healer ThenHealLinks(TortureCluster& cluster) {
  return [&cluster] {
    cluster.network().Heal();
    return absl::OkStatus();
  };
}

std::string WriteBurst(TortureCluster& cluster, std::size_t bytes, Rng& rng) {
  static constexpr std::chrono::milliseconds kBurstTimeout{8000};
  std::vector<std::future<bool>> puts(std::size_t{1} << rng.Below(5));
  kv::client::pb::PutRequest request;
  request.set_key("cairn-torture/burst");
  request.set_value(std::string(bytes / puts.size(), 'b'));
  for (std::future<bool>& put : puts) {
    put = std::async(std::launch::async,
                     [&] { return cluster.client().kv().Put(request, {.timeout = kBurstTimeout}).ok(); });
  }
  const auto acknowledged = std::ranges::count_if(puts, [](std::future<bool>& put) { return put.get(); });
  return fmt::format("{} of {} puts of {} KiB acknowledged", acknowledged, puts.size(),
                     request.value().size() >> 10);
}

}  // namespace cairn::jepsen
