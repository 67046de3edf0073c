#pragma once

#include <string_view>

#include "cmd/cairn-bench/compare/compare_options.h"
#include "cmd/cairn-bench/load/load_options.h"

namespace cairn::bench {

// In the order of the report.
enum class ComparedLoad {
  kPut,
  kPutPeak,
  kPutOneClient,
  kPipeline,  // cairn only.
  kTxn,
  kGet,
  kGetPeak,
  kGetSerializable,
  kRange,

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
  kPutLargeStore,
  kGoClient,
  kPutEachPart,
};

std::string_view NameOf(ComparedLoad load);

// Converts a put load to pipelined sessions.
LoadOptions Pipelined(LoadOptions puts);

// The caller sets the endpoints, and any rate that derives from another measurement.
LoadOptions OptionsOf(ComparedLoad load, const CompareOptions& options);

}  // namespace cairn::bench
