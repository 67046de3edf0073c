#pragma once

#include <string>

#include "jepsen/history/foreign/edn.h"
#include "jepsen/history/operation.h"

namespace cairn::jepsen {

// One line of a log, or one map of an EDN file.
struct JepsenEvent {
  std::string process;  // A number; empty where the file does not tell.
  std::string type;     // invoke, ok, fail, info.
  std::string f;        // read, write, cas, txn, ...
  EdnValue value = {};
  std::string key = {};  // Empty: there is only one.
  bool error = false;    // It comes with a reason.
  Nanoseconds time = 0;  // 0: not told.
};

}  // namespace cairn::jepsen
