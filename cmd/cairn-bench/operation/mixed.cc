#include <cmath>

#include "cmd/cairn-bench/operation/kinds.h"
#include "raft/base/rng.h"

namespace cairn::bench {
namespace {

// A get or a put, chosen at random: with a fixed pattern, clients in lockstep would all read at once.
class Mixed final : public LoadOperation {
 public:
  explicit Mixed(const OperationEnv& env)
      : reads_per_million_(static_cast<std::uint64_t>(std::llround(env.options.read_ratio * kMillion))),
        rng_(env.options.seed + env.client * static_cast<std::size_t>(env.options.threads) +
             static_cast<std::size_t>(env.thread)),
        get_(MakeGet(env)),
        put_(MakePut(env)),
        current_(get_.get()) {}

  void Start() override {
    current_ = rng_.Chance(reads_per_million_, kMillion) ? get_.get() : put_.get();
    current_->Start();
  }
  std::optional<Clock::time_point> OnEvent(int step, bool ok) override { return current_->OnEvent(step, ok); }
  const grpc::Status& status() const override { return current_->status(); }
  bool found() const override { return current_->found(); }

 private:
  static constexpr std::uint64_t kMillion = 1'000'000;

  const std::uint64_t reads_per_million_;
  Rng rng_;
  const std::unique_ptr<LoadOperation> get_;
  const std::unique_ptr<LoadOperation> put_;
  LoadOperation* current_;  // get_ or put_, whichever ran last.
};

}  // namespace

std::unique_ptr<LoadOperation> MakeMixed(const OperationEnv& env) { return std::make_unique<Mixed>(env); }

}  // namespace cairn::bench
