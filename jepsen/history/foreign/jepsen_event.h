#pragma once

#include <string>

#include "jepsen/history/foreign/edn.h"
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

}  // namespace cairn::jepsen
