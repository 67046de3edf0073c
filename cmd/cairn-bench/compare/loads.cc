#include "cmd/cairn-bench/compare/loads.h"

#include <algorithm>
#include <array>
#include <optional>

#include "raft/base/assert.h"

namespace cairn::bench {
namespace {

// How a load differs from puts of 256 clients.
struct LoadSpec {
  ComparedLoad load;
  std::string_view name;
  std::string_view operation = "put";
  int clients = 256;
  int channels = 8;  // Three to the leader; three and two to the followers.
  EndpointFilter target = EndpointFilter::kAll;
  std::optional<double> rate = {};
  KeyOrder keys = KeyOrder::kUniform;
  std::int64_t CompareOptions::* key_space = &CompareOptions::key_space;
  std::size_t value_size = 256;
  std::int64_t range_size = 1000;
};

using enum ComparedLoad;

constexpr std::array kLoadSpecs = {
    LoadSpec{
        .load = kTxn, .name = "Transactions of one put, 100 clients", .operation = "txn", .clients = 100},
    LoadSpec{.load = kPut, .name = "Puts, 256 clients"},
    // Sent to the leader, so that the result does not depend on the election's outcome.
    LoadSpec{
        .load = kPutOneClient, .name = "Puts, one client", .clients = 1, .target = EndpointFilter::kLeader},
    LoadSpec{.load = kPutPeak, .name = "Puts, 1,024 in flight", .clients = 1024, .channels = 3},
    LoadSpec{.load = kGetPeak,
             .name = "Linearizable gets, 1,024 in flight",
             .operation = "get",
             .clients = 1024,
             .channels = 3},
    LoadSpec{.load = kPutLowRate, .name = "200 puts a second over TLS", .channels = 3, .rate = 200},
    LoadSpec{.load = kNodeLeasesSustained, .name = "Node Leases over TLS, through two compactions"},
    LoadSpec{.load = kPutEachPart, .name = "Sustained puts with compaction, each tenth"},
    LoadSpec{.load = kPutLargeStore,
             .name = "Updates of 4 KB in a large store",
             .channels = 1,
             .value_size = 4000},
    LoadSpec{.load = kGoClient, .name = "etcdctl check perf"},
    LoadSpec{.load = kGet, .name = "Linearizable gets, 256 clients", .operation = "get"},
    LoadSpec{.load = kGetSerializable, .name = "Serializable gets, 256 clients", .operation = "get"},
    LoadSpec{.load = kRange, .name = "Ranges of 1,000 keys, 16 clients", .operation = "range", .clients = 16},
    LoadSpec{.load = kKubernetes, .name = "Kubernetes mix over TLS, 256 clients", .operation = "kubernetes"},
    LoadSpec{.load = kNodeLeases,
             .name = "Node Leases over TLS, highest rate with p99 under 100 ms",
             .operation = "kubernetes",
             .channels = 3},
    LoadSpec{.load = kPutInSession, .name = "Puts in sessions, 256 clients"},
    LoadSpec{.load = kPutWithoutSession, .name = "Puts without sessions, in turns with those"},
    LoadSpec{.load = kPipeline, .name = "Puts by 8 sessions, 100 in a message"},
    LoadSpec{.load = kFillMany,
             .name = "Puts of many new keys, 256 clients",
             .key_space = &CompareOptions::many_keys},
    LoadSpec{.load = kFirstRead, .name = "First read after a restart with many keys"},
    LoadSpec{.load = kLeaderKilled, .name = "First write after the leader was killed"},
    LoadSpec{.load = kLeaderFrozen, .name = "First write after the leader was frozen"},
    LoadSpec{.load = kPutWithoutMaintenance, .name = "Puts at a quarter of the highest rate"},
    LoadSpec{.load = kPutDuringMaintenance, .name = "Those puts beside a compaction, a backup and a learner"},
    LoadSpec{.load = kPutSmall, .name = "Puts into a small store"},
    LoadSpec{.load = kPutSmallZipf, .name = "Puts into a small store, zipf", .keys = KeyOrder::kZipf},
    LoadSpec{.load = kPutGrown, .name = "Puts into a grown store", .key_space = &CompareOptions::most_keys},
    LoadSpec{.load = kPutGrownZipf,
             .name = "Puts into a grown store, zipf",
             .keys = KeyOrder::kZipf,
             .key_space = &CompareOptions::most_keys},
    LoadSpec{.load = kFirstPage, .name = "First page of a list after that restart"},
    LoadSpec{.load = kPutSecure, .name = "Puts with TLS and auth, 256 clients"},
    LoadSpec{.load = kPutPlain, .name = "Puts without TLS and auth, in turns with those"},
    LoadSpec{.load = kLeasesExpired, .name = "Expiry of many leases"},
    LoadSpec{.load = kFloodOfLargePuts,
             .name = "Puts of 200 KB, 512 in flight",
             .clients = 512,
             .channels = 2,
             .value_size = 200'000},
    LoadSpec{.load = kFloodOfSmallPuts, .name = "Puts, 8,000 in flight", .clients = 8000, .channels = 2},
    LoadSpec{.load = kFloodOfRanges,
             .name = "Ranges of 10,000 keys, 256 in flight",
             .operation = "range",
             .range_size = 10'000},
    LoadSpec{.load = kQuietBesideLargePuts, .name = "50 puts a second beside 512 puts of 200 KB", .rate = 50},
    LoadSpec{.load = kQuietBesideSmallPuts, .name = "50 puts a second beside 8,000 small puts", .rate = 50},
    LoadSpec{
        .load = kQuietBesideRanges, .name = "50 puts a second beside 256 ranges of 10,000 keys", .rate = 50},
};

// The others need the gRPC library, or are compared with a load that does.
constexpr std::array kLeanLoads = {kPutPeak, kGetPeak, kPutLowRate, kNodeLeases, kPutLargeStore, kFillMany};

const LoadSpec& LoadSpecOf(ComparedLoad load) {
  const auto* const spec = std::ranges::find(kLoadSpecs, load, &LoadSpec::load);
  CAIRN_ASSERT(spec != kLoadSpecs.end(), "load {} has no spec", static_cast<int>(load));
  return *spec;
}

}  // namespace

std::string_view NameOf(ComparedLoad load) { return LoadSpecOf(load).name; }

LoadOptions Pipelined(LoadOptions puts) {
  puts.pipeline = 100;
  puts.clients = 8;
  puts.lean = false;
  return puts;
}

LoadOptions OptionsOf(ComparedLoad load, const CompareOptions& options) {
  const LoadSpec& spec = LoadSpecOf(load);
  LoadOptions wanted{.operation = std::string(spec.operation),
                     .target = spec.target,
                     .clients = spec.clients,
                     .channels = spec.channels,
                     .rate = spec.rate,
                     .duration = options.duration,
                     .warm_up = options.warm_up,
                     .key_size = 32,
                     .value_size = spec.value_size,
                     .key_space = options.*spec.key_space,
                     .keys = spec.keys,
                     .serializable = load == kGetSerializable,
                     .range_size = spec.range_size,
                     .session = load == kPutInSession,
                     .lean = !options.secure && std::ranges::count(kLeanLoads, load) > 0};
  if (load == kKubernetes) return WithKubernetesDefaults(wanted);
  if (load == kNodeLeases) return WithNodeLeases(wanted, options.kubernetes_nodes);
  if (load == kFloodOfLargePuts) wanted.key_space = 200;
  return load == kPipeline ? Pipelined(wanted) : wanted;
}

}  // namespace cairn::bench
