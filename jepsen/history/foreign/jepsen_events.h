#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/status.h>

#include <string>

#include "jepsen/history/foreign/edn.h"
#include "jepsen/history/history_file.h"
#include "jepsen/history/operation.h"

namespace cairn::jepsen {

// An invocation or completion: one line of a Jepsen log, or one map of an EDN file.
struct JepsenEvent {
  std::string process;  // A number; empty if the file has none.
  std::string type;     // invoke, ok, fail, info.
  std::string f;        // read, write, cas, txn, ...
  EdnValue value = {};
  std::string key = {};  // Empty in a single-key history.
  bool error = false;    // The event carries an error.
  Nanoseconds time = 0;  // 0 if not reported.
};

// Calls `take` for each client event of a Jepsen file, skipping the nemesis. Stops at the first error from
// `take`, and prefixes it with the file and line.
//
// kJepsenLog: lines like "INFO  jepsen.util - 3<tab>:ok<tab>:write<tab>4". The logger prefix is optional, and
// lines of other loggers are skipped.
// kJepsenEdn: maps, {:process 3, :type :ok, :f :write, :value 4}, or vectors, [3 :ok :write 4], at the top
// level or in one list.
absl::Status ReadJepsenEvents(const std::string& path, HistoryFormat format,
                              absl::FunctionRef<absl::Status(JepsenEvent event)> take);

}  // namespace cairn::jepsen
