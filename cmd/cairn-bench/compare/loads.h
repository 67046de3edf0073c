#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "cmd/cairn-bench/compare/compare_options.h"
#include "cmd/cairn-bench/compare/contenders.h"
#include "cmd/cairn-bench/load/load_options.h"

namespace cairn::bench {

enum class Load {
  kTxn,
  kPutLikeTxn,  // From as many clients.
  kPut,
  kPutAlone,
  kPutPaced,  // At half of the rate that cairn reached with kPut.
  kGet,
  kGetSerializable,
  kRange,
  kWatchMany,
  kWatchOften,
  kPipeline,  // cairn only.

  // Those of the trials.
  kKubernetes,
  kPutInSession,
  kPutWithoutSession,
  kFillMany,   // CompareOptions::many_keys, one node.
  kFirstRead,  // After a restart with them, from the start of the process.
  kLeaderKilled,
  kLeaderFrozen,
  kPutCalm,  // At a quarter of the highest rate, as is the next.
  kPutBesideChores,
  kPutSmall,
  kPutSmallZipf,
  kPutGrown,  // CompareOptions::most_keys.
  kPutGrownZipf,
};

std::string_view NameOf(Load load);

// What the contender is measured with, in this order or backwards: first on servers without data, then with
// all keys written.
std::span<const Load> FreshLoadsOf(Contender contender);
std::span<const Load> LoadsOf(Contender contender);

// The same puts, as sessions send them.
LoadOptions Pipelined(LoadOptions puts);

// Without endpoints, and without a rate that follows from another measurement.
LoadOptions OptionsOf(Load load, const CompareOptions& options);

}  // namespace cairn::bench
