// Three Raft cores propose, replicate and commit a batch of 32 puts.
#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "raft/base/assert.h"
#include "raft/core/core.h"
#include "tests/bench/micro/measured.h"

namespace cairn::raft {
namespace {

// Messages arrive at once and every write is durable at once.
class ThreeCores {
 public:
  ThreeCores() {
    MemberConfig config;
    config.voters = {NodeId{1}, NodeId{2}, NodeId{3}};
    for (std::uint64_t id = 1; id <= cores_.size(); ++id) {
      cores_[id - 1] = std::make_unique<Core>(
          CoreOptions{.self = NodeId{id}}, RestoredState{.hard_state = {},
                                                         .base = {.last = {}, .config = config, .time = {}},
                                                         .entries = {},
                                                         .applied = {}});
    }
    while (!leader().is_leader()) {
      leader().Tick();
      Settle();
    }
  }

  Core& leader() { return *cores_[0]; }

  // Until no core wants anything done.
  void Settle() {
    for (bool busy = true; busy;) {
      busy = false;
      for (const std::unique_ptr<Core>& core : cores_) {
        if (!core->HasOutput()) continue;
        busy = true;
        Obey(*core, core->TakeOutput());
      }
    }
  }

 private:
  void Obey(Core& core, Output output) {
    if (output.write) core.LogPersisted(*output.write);
    for (std::vector<Envelope>* messages : {&output.send_now, &output.send_after_sync}) {
      for (Envelope& envelope : *messages) {
        cores_[envelope.to.value() - 1]->Step(envelope.from, std::move(envelope.message));
      }
    }
    if (output.committed.empty()) return;
    const Index applied = output.committed.back().id.index;
    core.Applied(applied);
    core.CompactLog(applied);
  }

  std::array<std::unique_ptr<Core>, 3> cores_;
};

void Replicate32Puts(benchmark::State& state) {
  ThreeCores cores;
  const Payload payload = Payload::FromString(std::string(300, 'v'));
  std::uint64_t sequence = 0;
  for (auto _ : state) {
    std::vector<Proposal> proposals;
    for (int i = 0; i < 32; ++i) {
      proposals.push_back({.id = {.origin = 1, .sequence = ++sequence}, .payload = payload});
    }
    bench::Measured([&] {
      CAIRN_ASSERT(cores.leader().Propose(proposals, ClusterTime{sequence}).accepted == 32,
                   "an overloaded core");
      cores.Settle();
    });
  }
  CAIRN_ASSERT(cores.leader().status().commit >= Index{sequence}, "not replicated");
}
BENCHMARK(Replicate32Puts)->Apply(bench::Runs);

}  // namespace
}  // namespace cairn::raft
