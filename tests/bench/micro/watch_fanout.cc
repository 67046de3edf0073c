// Delivers one change to 100 prefix watchers on ten streams.
#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "etcd/rpc.pb.h"
#include "tests/bench/micro/measured.h"
#include "tests/kv/watch/fake_store.h"
#include "tests/kv/watch/test_client.h"

namespace cairn::kv {
namespace {

void TellHundredWatchers(benchmark::State& state) {
  FakeStore empty;
  const std::unique_ptr<Hub> hub = Hub::Create(empty, TestIdentity(), {});
  std::vector<std::unique_ptr<WatchStream>> streams;
  for (int i = 0; i < 10; ++i) streams.push_back(hub->OpenStream([] {}));
  etcdserverpb::WatchRequest request;
  request.mutable_create_request()->set_key("p/");
  request.mutable_create_request()->set_range_end("p0");
  for (int i = 0; i < 100; ++i) streams[static_cast<std::size_t>(i % 10)]->Handle(request);
  const auto take_all = [&streams] {
    for (const std::unique_ptr<WatchStream>& stream : streams) {
      while (stream->Take()) {
      }
    }
  };
  take_all();

  FakeStore store;
  for (benchmark::IterationCount i = 0; i < state.max_iterations; ++i)
    store.Put("p/a", std::string(256, 'x'));
  const std::vector<std::shared_ptr<const RevisionEvents>> revisions = store.AllRevisions();
  std::size_t fed = 0;
  for (auto _ : state) {
    bench::Measured([&] {
      hub->OnRevisions(std::span(revisions).subspan(fed++, 1));
      take_all();
    });
  }
}
BENCHMARK(TellHundredWatchers)->Apply(bench::Runs);

}  // namespace
}  // namespace cairn::kv
