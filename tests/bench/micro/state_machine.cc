// Applies and reads on a RocksDB state machine with 10,000 values of 256 bytes.
#include <fmt/format.h>

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "cairn/command.pb.h"
#include "etcd/rpc.pb.h"
#include "kv/apply/database.h"
#include "kv/model/command.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"
#include "tests/bench/micro/measured.h"
#include "tests/bench/micro/scratch_directory.h"

namespace cairn::kv {
namespace {

constexpr std::uint64_t kKeys = 10'000;

std::string Key(std::uint64_t number) { return fmt::format("key/{:028}", number % kKeys); }

class Machine {
 public:
  Machine() {
    Members members;
    members.config.voters = {raft::NodeId{1}};
    members.members = {MemberInfo{.id = raft::NodeId{1}}};
    database_ = KvDatabase::Open(directory_.path(), {}, members).value();
    while (last_ < kKeys) Apply(NextPuts(1000));
  }

  // The next `count` puts, each to the next key.
  std::vector<raft::ApplyItem> NextPuts(std::size_t count) {
    return Next(count, [](const std::string& put) { return EncodeCommand(CommandKind::kPut, put); });
  }

  // The same in a session that has acknowledged all earlier responses.
  std::vector<raft::ApplyItem> NextPutsInSession(std::size_t count) {
    const std::uint64_t responded = last_;
    return Next(count, [&](const std::string& put) {
      return EncodeInSession({.session = kSession, .sequence = last_ + 1, .acknowledged = responded},
                             CommandKind::kPut, put);
    });
  }

  void OpenSession() {
    v1::OpenSession open;
    open.set_id(kSession.value());
    open.set_ttl(60);
    Apply(Next(1, [&](const std::string& /*put*/) {
      return EncodeCommand(CommandKind::kSessionOpen, open.SerializeAsString());
    }));
  }

  void Apply(std::vector<raft::ApplyItem> items) {
    const absl::Status status = database_->state_machine().Apply(items);
    CAIRN_ASSERT(status.ok(), "{}", MessageOf(status));
  }

  EncodedResponse Range(const etcdserverpb::RangeRequest& request) {
    return database_->reader().Range(request, {}).value();
  }

 private:
  static constexpr SessionId kSession{7};

  template <typename Encode>
  std::vector<raft::ApplyItem> Next(std::size_t count, Encode&& encode) {
    std::vector<raft::ApplyItem> items(count);
    for (raft::ApplyItem& item : items) {
      etcdserverpb::PutRequest put;
      put.set_key(Key(last_));
      put.set_value(std::string(256, 'v'));
      item.entry.payload = encode(put.SerializeAsString());
      item.entry.id = {.term = raft::Term{1}, .index = raft::Index{++last_}};
      item.entry.kind = raft::EntryKind::kCommand;
      item.done = [](const auto& /*result*/) {};
    }
    return items;
  }

  bench::ScratchDirectory directory_;
  std::unique_ptr<KvDatabase> database_;
  std::uint64_t last_ = 0;
};

void Apply32Puts(benchmark::State& state) {
  Machine machine;
  for (auto _ : state) {
    std::vector<raft::ApplyItem> puts = machine.NextPuts(32);
    bench::Measured([&] { machine.Apply(std::move(puts)); });
  }
}
BENCHMARK(Apply32Puts)->Apply(bench::Runs);

void Apply32PutsInSession(benchmark::State& state) {
  Machine machine;
  machine.OpenSession();
  for (auto _ : state) {
    std::vector<raft::ApplyItem> puts = machine.NextPutsInSession(32);
    bench::Measured([&] { machine.Apply(std::move(puts)); });
  }
}
BENCHMARK(Apply32PutsInSession)->Apply(bench::Runs);

void GetOneKey(benchmark::State& state) {
  Machine machine;
  std::uint64_t number = 0;
  for (auto _ : state) {
    etcdserverpb::RangeRequest request;
    request.set_key(Key(number += 7));
    bench::Measured([&] { benchmark::DoNotOptimize(machine.Range(request)); });
  }
}
BENCHMARK(GetOneKey)->Apply(bench::Runs);

void Range1000Keys(benchmark::State& state) {
  Machine machine;
  etcdserverpb::RangeRequest request;
  request.set_key(Key(5000));
  request.set_range_end(Key(6000));
  for (auto _ : state) bench::Measured([&] { benchmark::DoNotOptimize(machine.Range(request)); });
}
BENCHMARK(Range1000Keys)->Apply(bench::Runs);

}  // namespace
}  // namespace cairn::kv
