#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "cmd/cairn-bench/compare/bench_target.h"
#include "cmd/cairn-bench/compare/compare_options.h"
#include "cmd/cairn-bench/load/load_options.h"

namespace cairn::bench {

enum class ComparedLoad {
  kTxn,
  kPutTxnBaseline,  // With as many clients as kTxn.
  kPut,
  kPutOneClient,
  kPutPaced,  // At half of the rate that cairn reached with kPutPeak.
  kGet,
  kGetSerializable,
  kRange,
  kWatchMany,
  kWatchOften,
  kPipeline,  // cairn only.
  kPutPeak,
  kGetPeak,

  // Loads of the trials.
  kKubernetes,
  kNodeLeases,
  kPutInSession,
  kPutWithoutSession,
  kFillMany,   // CompareOptions::many_keys, one node.
  kFirstRead,  // After kFillMany and a restart; timed from process start.
  kLeaderKilled,
  kLeaderFrozen,
  kPutWithoutMaintenance,  // This and the next run at a quarter of the peak rate.
  kPutDuringMaintenance,
  kPutSmall,
  kPutSmallZipf,
  kPutGrown,  // CompareOptions::most_keys.
  kPutGrownZipf,
  kFirstPage,
  kPutSecure,
  kPutPlain,
  kLeasesExpired,
  kFloodOfLargePuts,
  kFloodOfSmallPuts,
  kFloodOfRanges,
  kQuietBesideLargePuts,
  kQuietBesideSmallPuts,
  kQuietBesideRanges,
  kPutLowRate,
  kNodeLeasesSustained,
  kPutFirstPart,
  kPutLastPart,
  kPutLargeStore,
  kGoClient,
  kPutEachPart,
};

std::string_view NameOf(ComparedLoad load);

// The loads of a target: those that run on an empty store, and those that run after all keys are written.
std::span<const ComparedLoad> EmptyStoreLoadsOf(BenchTarget target);
std::span<const ComparedLoad> LoadsOf(BenchTarget target);

// Converts a put load to pipelined sessions.
LoadOptions Pipelined(LoadOptions puts);

// The caller sets the endpoints, and any rate that derives from another measurement.
LoadOptions OptionsOf(ComparedLoad load, const CompareOptions& options);

}  // namespace cairn::bench
