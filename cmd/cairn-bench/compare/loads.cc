#include "cmd/cairn-bench/compare/loads.h"

#include <algorithm>
#include <array>
#include <optional>

#include "raft/base/assert.h"

namespace cairn::bench {
namespace {

constexpr std::array kEchoLoads = {Load::kPut, Load::kGet};  // It needs no prefill.
constexpr std::array kFreshLoads = {Load::kTxn, Load::kPutLikeTxn};
constexpr std::array kAloneLoads = {Load::kPut};
constexpr std::array kClusterLoads = {Load::kPut,       Load::kPutAlone,  Load::kPutPaced,
                                      Load::kGet,       Load::kRange,     Load::kGetSerializable,
                                      Load::kWatchMany, Load::kWatchOften};

// How a load differs from puts of 256 clients.
struct Recipe {
  Load load;
  std::string_view name;
  std::string_view operation = "put";
  int clients = 256;
  Target target = Target::kAll;
  std::optional<double> rate = {};
  int watchers = 0;
  KeyOrder keys = KeyOrder::kUniform;
  std::int64_t CompareOptions::* key_space = &CompareOptions::key_space;
};

using enum Load;

constexpr std::array kRecipes = {
    Recipe{.load = kTxn, .name = "Transactions of one put, 100 clients", .operation = "txn", .clients = 100},
    Recipe{.load = kPutLikeTxn, .name = "Puts, 100 clients", .clients = 100},
    Recipe{.load = kPut, .name = "Puts, 256 clients"},
    // Sent to the leader, so that the result does not depend on the election's outcome.
    Recipe{.load = kPutAlone, .name = "Puts, one client", .clients = 1, .target = Target::kLeader},
    Recipe{.load = kPutPaced, .name = "Puts at half of cairn’s highest rate"},
    Recipe{.load = kGet, .name = "Linearizable gets, 256 clients", .operation = "get"},
    Recipe{.load = kGetSerializable, .name = "Serializable gets, 256 clients", .operation = "get"},
    Recipe{.load = kRange, .name = "Ranges of 1,000 keys, 16 clients", .operation = "range", .clients = 16},
    Recipe{.load = kWatchMany,
           .name = "Events of 10,000 watchers, 5 puts a second",
           .rate = 5,
           .watchers = 10'000},
    Recipe{.load = kWatchOften,
           .name = "Events of 100 watchers, 500 puts a second",
           .rate = 500,
           .watchers = 100},
    Recipe{.load = kKubernetes, .name = "Kubernetes mix over TLS, 256 clients", .operation = "kubernetes"},
    Recipe{.load = kPutInSession, .name = "Puts in sessions, 256 clients"},
    Recipe{.load = kPutWithoutSession, .name = "Puts without sessions, in turns with those"},
    Recipe{.load = kPipeline, .name = "Puts by 8 sessions, 100 in a message"},
    Recipe{.load = kFillMany,
           .name = "Puts of many new keys, 256 clients",
           .key_space = &CompareOptions::many_keys},
    Recipe{.load = kFirstRead, .name = "First read after a restart with many keys"},
    Recipe{.load = kLeaderKilled, .name = "First write after the leader was killed"},
    Recipe{.load = kLeaderFrozen, .name = "First write after the leader was frozen"},
    Recipe{.load = kPutCalm, .name = "Puts at a quarter of the highest rate"},
    Recipe{.load = kPutBesideChores, .name = "Those puts beside a compaction, a backup and a learner"},
    Recipe{.load = kPutSmall, .name = "Puts into a small store"},
    Recipe{.load = kPutSmallZipf, .name = "Puts into a small store, zipf", .keys = KeyOrder::kZipf},
    Recipe{.load = kPutGrown, .name = "Puts into a grown store", .key_space = &CompareOptions::most_keys},
    Recipe{.load = kPutGrownZipf,
           .name = "Puts into a grown store, zipf",
           .keys = KeyOrder::kZipf,
           .key_space = &CompareOptions::most_keys},
};

const Recipe& RecipeOf(Load load) {
  const auto* const recipe = std::ranges::find(kRecipes, load, &Recipe::load);
  CAIRN_ASSERT(recipe != kRecipes.end(), "load {} has no spec", static_cast<int>(load));
  return *recipe;
}

}  // namespace

std::string_view NameOf(Load load) { return RecipeOf(load).name; }

std::span<const Load> FreshLoadsOf(Contender contender) {
  switch (contender) {
    case Contender::kEcho:
      return kEchoLoads;
    case Contender::kCairnAlone:
    case Contender::kEtcdAlone:
      return {};
    case Contender::kCairn:
    case Contender::kEtcd:
      break;
  }
  return kFreshLoads;
}

std::span<const Load> LoadsOf(Contender contender) {
  switch (contender) {
    case Contender::kEcho:
      return {};
    case Contender::kCairnAlone:
    case Contender::kEtcdAlone:
      return kAloneLoads;
    case Contender::kCairn:
    case Contender::kEtcd:
      break;
  }
  return kClusterLoads;
}

LoadOptions Pipelined(LoadOptions puts) {
  puts.pipeline = 100;
  puts.clients = 8;
  return puts;
}

LoadOptions OptionsOf(Load load, const CompareOptions& options) {
  const Recipe& recipe = RecipeOf(load);
  const LoadOptions wanted{.operation = std::string(recipe.operation),
                           .target = recipe.target,
                           .clients = recipe.clients,
                           .channels = 8,  // Three to the leader; three and two to the followers.
                           .rate = recipe.rate,
                           .duration = options.duration,
                           .warm_up = options.warm_up,
                           .key_size = 32,
                           .value_size = 256,
                           .key_space = options.*recipe.key_space,
                           .keys = recipe.keys,
                           .serializable = load == kGetSerializable,
                           .range_size = 1000,
                           .session = load == kPutInSession,
                           .watchers = recipe.watchers};
  if (load == kKubernetes) return WithKubernetesDefaults(wanted);
  return load == kPipeline ? Pipelined(wanted) : wanted;
}

}  // namespace cairn::bench
