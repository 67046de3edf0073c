// Encodes and decodes a peer frame of 32 puts.
#include <string>
#include <utility>

#include "raft/transport/codec.h"
#include "tests/bench/micro/measured.h"
#include "tests/raft/transport/random_frame.h"

namespace cairn::raft {
namespace {

Frame Append32Puts() {
  AppendRequest append{.previous = {.term = Term{3}, .index = Index{1000}}, .entries = {}, .commit = {}};
  for (std::uint64_t i = 0; i < 32; ++i) {
    append.entries.push_back({.id = {.term = Term{3}, .index = Index{1001 + i}},
                              .kind = EntryKind::kCommand,
                              .time = ClusterTime{5},
                              .proposal = {.origin = 77, .sequence = i},
                              .payload = Payload::FromString(std::string(300, 'v'))});
  }
  Frame frame;
  frame.messages.emplace_back(RaftMessage{.term = Term{3}, .body = std::move(append)});
  return frame;
}

void Encode32Puts(benchmark::State& state) {
  const Frame frame = Append32Puts();
  for (auto _ : state) bench::Measured([&] { benchmark::DoNotOptimize(EncodeFrame(frame)); });
}
BENCHMARK(Encode32Puts)->Apply(bench::Runs);

void Decode32Puts(benchmark::State& state) {
  const grpc::ByteBuffer received = testing::Cut(testing::Flatten(EncodeFrame(Append32Puts())), 8192);
  for (auto _ : state) bench::Measured([&] { benchmark::DoNotOptimize(DecodeFrame(received)); });
}
BENCHMARK(Decode32Puts)->Apply(bench::Runs);

}  // namespace
}  // namespace cairn::raft
