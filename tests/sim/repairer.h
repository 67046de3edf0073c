#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "kv/feature/repair/protocol/repair_procedure.h"

namespace cairn::sim {

class Cluster;

// Runs cairnd's self-repair for one member at a time over the simulated network, and crashes it at random
// steps.
class Repairer {
 public:
  struct Counts {
    std::uint64_t by_entries = 0;
    std::uint64_t by_snapshot = 0;
    std::uint64_t crashes = 0;
  };
  using Tamper = std::function<void(std::uint64_t peer, const kv::v1::RepairRequest&, kv::repair::Response&)>;

  explicit Repairer(Cluster& cluster) : cluster_(cluster) {}

  // Kills the member, damages its files and starts it again. REQUIRES: !busy(), and it is up.
  void Damage(std::uint64_t id, const std::function<void()>& damage);
  void DamageAtRandom(std::uint64_t id);
  // From the damage until the member runs again.
  [[nodiscard]] bool busy() const { return member_ != 0; }
  [[nodiscard]] bool IsRepairing(std::uint64_t id) const { return member_ == id; }

  void SetTamper(Tamper tamper) { tamper_ = std::move(tamper); }
  [[nodiscard]] const Counts& counts() const { return counts_; }
  [[nodiscard]] const absl::Status& last_error() const { return last_error_; }

 private:
  struct Round {
    std::vector<kv::repair::Response> responses;
    std::size_t missing = 0;
  };

  void StartMember();
  void Step(const std::vector<kv::repair::Response>& responses);
  void Send(kv::repair::RepairCall call);
  void Deliver(std::uint64_t peer, const kv::v1::RepairRequest& request,
               const std::function<void(kv::repair::Response)>& done);
  void Restart(absl::Status why);

  Cluster& cluster_;
  std::uint64_t member_ = 0;
  bool repaired_ = false;
  std::unique_ptr<kv::repair::SourceSearch> search_;
  std::unique_ptr<kv::repair::RepairProcedure> recovery_;
  Tamper tamper_;
  Counts counts_;
  absl::Status last_error_;
};

}  // namespace cairn::sim
