#pragma once

#include <cstdint>
#include <string>

#include "kv/store/ordered_kv.h"
#include "kv/store/schema/schema.h"

namespace cairn::kv {

inline RevisionId Id(std::int64_t main, std::int64_t sub = 0) { return {.main = Revision{main}, .sub = sub}; }

inline bool Within(const CursorBounds& bounds, const std::string& row) {
  return row >= bounds.lower && row < *bounds.upper;
}

}  // namespace cairn::kv
