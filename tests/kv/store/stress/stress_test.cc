// Runs the store from one restart to the next under concurrent load, with one random fault in each run.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <functional>
#include <mutex>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "kv/store/tiny_sizes.h"
#include "tests/kv/store/stress/faulty_disk.h"
#include "tests/kv/store/stress/model.h"
#include "tests/kv/store/stress/seeds.h"

namespace cairn::kv::stress {
namespace {

struct FaultKind {
  const char* name;
  int error;
  std::set<Io> operations;
  std::uint64_t per_run;  // About so many of those are made.
};

const std::array<FaultKind, 6> kFaultKinds = {{
    {"power loss", EIO, {Io::kCreate, Io::kWrite, Io::kSync, Io::kRemove}, 3000},
    {"failed read", EIO, {Io::kRead}, 15'000},
    {"failed write", EIO, {Io::kWrite}, 500},
    {"failed fsync", EIO, {Io::kSync}, 500},
    {"full disk", ENOSPC, {Io::kCreate, Io::kWrite}, 2000},
    {"no file descriptors", EMFILE, {Io::kOpen, Io::kCreate}, 5000},
}};

// The reads of such a thread fail now and then, which does not end the run.
thread_local bool has_flaky_reads = false;

class StoreStress : public testing::TestWithParam<std::uint64_t> {
 protected:
  // An error must be the injected one. That is never data loss.
  bool Succeeded(const absl::Status& status, const char* doing) {
    if (status.ok()) return true;
    ++errors_;
    const bool expected = (absl::IsInternal(status) || absl::IsResourceExhausted(status)) &&
                          (fault_began_ || status.ToString().find("injected") != std::string::npos);
    if (!expected && !failed_.exchange(true)) ADD_FAILURE() << doing << ": " << status << "\nruns:" << runs_;
    return false;
  }

  // Returns whether the run ends with a power loss.
  bool ScheduleFault() {
    const FaultKind& kind = kFaultKinds[rng_.Below(kFaultKinds.size())];
    const bool power = &kind == &kFaultKinds.front();
    const std::uint64_t first = rng_.Below(rng_.Chance(1, 4) ? kind.per_run / 100 : kind.per_run);
    const std::uint64_t count = power || rng_.Chance(1, 3) ? 1 << 30 : 1 << (2 * rng_.Below(3));
    runs_ += fmt::format("\n  {} from operation {} on, {} times", kind.name, first, count);
    operations_ = 0;
    fault_began_ = false;
    disk_.SetPolicy([this, &kind, first, count](Io io, const std::string& /*path*/) {
      if (io == Io::kRemove) {
        const std::scoped_lock wait(removals_);
      }
      if (io == Io::kRead && has_flaky_reads && disk_.Below(200) == 0) return EIO;
      if (!kind.operations.contains(io)) return 0;
      const std::uint64_t number = operations_++;
      if (number < first || number >= first + count) return 0;
      fault_began_ = true;
      return kind.error;
    });
    return power || rng_.Chance(1, 2);
  }

  StoreOptions RandomOptions() {
    StoreOptions options = WithTinySizes({}, table_kib_);
    options.block_cache_bytes <<= rng_.Below(5);
    options.key_index_bytes = 1 << 20;
    if (rng_.Chance(1, 4)) options.ingest_bytes = 1 << 20;
    options.on_damage = [this](const absl::Status& damage) { Succeeded(damage, "reported as damage"); };
    return options;
  }

  static void Pause(Rng& rng, std::uint64_t microseconds_max) {
    std::this_thread::sleep_for(std::chrono::microseconds(rng.Below(microseconds_max)));
  }

  std::jthread Repeat(const char* doing, std::atomic<int>& successes,
                      std::function<absl::Status(Rng&)> step) {
    return std::jthread([this, doing, &successes, step = std::move(step), rng = Rng(rng_.Next())]() mutable {
      for (; running_; Pause(rng, 2000)) successes += Succeeded(step(rng), doing) ? 1 : 0;
    });
  }

  // Checks what a crash of the process would leave now, without ending the run.
  absl::Status CheckCrashImage(const Member& member) {
    namespace fs = std::filesystem;
    const std::size_t flushed = member.store->flushed().index.value();
    const fs::path store = fs::path(disk_.root()) / member.store->generation()->store().name;
    const test::TempDirectory copy;
    {
      const std::scoped_lock lock(removals_);
      std::string manifest;
      std::ifstream(store / "CURRENT") >> manifest;
      std::ofstream(copy.path() + "/CURRENT") << manifest << '\n';
      fs::copy(store / manifest, copy.path());
      for (const fs::path& file : fs::directory_iterator(store)) {
        std::error_code obsolete;  // Its removal had begun.
        if (file.extension() == ".sst") fs::create_hard_link(file, copy.path() / file.filename(), obsolete);
      }
    }
    return model_.CheckCopy(copy.path(), flushed);
  }

  void ApplyUnderLoad(Member& member) {
    const auto read = [&](Rng& rng) {
      has_flaky_reads = true;
      return model_.CheckRandomRead(member.store->reader(), rng);
    };
    running_ = true;
    std::vector<std::jthread> threads;
    for (int i = 0; i < 2; ++i) threads.push_back(Repeat("read", reads_, read));
    if (rng_.Chance(3, 4))
      threads.push_back(
          Repeat("checkpoint", checkpoints_, [&](Rng&) { return model_.CheckCheckpoint(member); }));
    if (rng_.Chance(2, 3))
      threads.push_back(Repeat("crash image", crash_images_, [&](Rng&) { return CheckCrashImage(member); }));
    if (rng_.Chance(1, 2))
      threads.push_back(
          Repeat("defragment", defragmentations_, [&](Rng&) { return member.store->Defragment(); }));
    Rng rng(rng_.Next());
    const std::size_t batch_max = rng.Chance(1, 4) ? 32 : 2;
    const std::size_t end = std::min(model_.entries(), member.applied() + rng.Below(400));
    while (member.applied() < end && !failed_ &&
           Succeeded(model_.Apply(member, rng.Between(1, batch_max)), "apply")) {
      if (rng.Chance(1, 40)) member.store->StartFlush();
      if (rng.Chance(1, 10)) member.store->ReclaimSpace({});
      Pause(rng, 4000);
    }
    running_ = false;
    member.store->CancelWaiters(absl::CancelledError("stopping"));
  }

  void RunUntilCrash() {
    absl::StatusOr<Member> member = Member::OnDisk(disk_.root(), RandomOptions());
    if (!Succeeded(member.status(), "open")) return;
    ASSERT_GE(member->applied(), durable_) << "flushed entries are lost; runs:" << runs_;
    if (!Succeeded(model_.CheckState(member->store->generation()), "restart")) return;
    disk_.SetJitter(rng_.Chance(3, 4) ? 4000 : 0);
    ApplyUnderLoad(*member);
    disk_.SetJitter(0);
    if (rng_.Chance(1, 3)) Succeeded(member->store->Close(), "close");
    Succeeded(member->store->background_status(), "background maintenance");
    durable_ = member->store->flushed().index.value();
    tables_ = std::max(tables_, member->kv().Tables().size());
  }

  Rng rng_{GetParam()};
  const std::size_t table_kib_ = std::size_t{1} << rng_.Below(3);
  const Model model_{rng_.Next(), 2000};
  FaultyDisk disk_{rng_.Next()};
  std::size_t durable_ = 0;
  std::string runs_;
  std::mutex removals_;  // No file is removed while it is held.
  std::atomic<std::uint64_t> operations_ = 0;
  std::atomic<bool> fault_began_ = false;
  std::atomic<bool> running_ = false;
  std::atomic<bool> failed_ = false;

  std::size_t tables_ = 0;
  std::atomic<int> reads_ = 0;
  std::atomic<int> checkpoints_ = 0;
  std::atomic<int> defragmentations_ = 0;
  std::atomic<int> crash_images_ = 0;
  std::atomic<int> errors_ = 0;
};

TEST_P(StoreStress, MatchesTheModel) {
  int runs = 0;
  int faults = 0;
  for (; durable_ < model_.entries() && !HasFailure(); ++runs) {
    const bool loses_power = ScheduleFault();
    RunUntilCrash();
    if (fault_began_) ++faults;
    if (loses_power) disk_.LosePower();
    runs_ += fmt::format(" (of {}); flushed {}, power {}", operations_.load(), durable_,
                         loses_power ? "lost" : "kept");
  }
  fmt::print(
      "{} runs, {} faults, {} errors, {} reads, {} checkpoints, {} crash images, {} defragmentations, up to "
      "{} tables\n",
      runs, faults, errors_.load(), reads_.load(), checkpoints_.load(), crash_images_.load(),
      defragmentations_.load(), tables_);
  if (HasFailure()) return;
  disk_.SetPolicy({});
  const absl::StatusOr<Member> member = Member::OnDisk(disk_.root(), RandomOptions());
  ASSERT_EQ(member.status(), absl::OkStatus());
  EXPECT_EQ(member->applied(), model_.entries());
  EXPECT_EQ(model_.CheckState(member->store->generation()), absl::OkStatus());
}

INSTANTIATE_TEST_SUITE_P(Seed, StoreStress, ::testing::Range<std::uint64_t>(0, 1));
INSTANTIATE_TEST_SUITE_P(MoreSeeds, StoreStress, SeedRange(1, 6), ::testing::PrintToStringParamName());

}  // namespace
}  // namespace cairn::kv::stress
