#pragma once

#include <string>

namespace cairn::raft {

// Recomputes all checksums and sets generation 1, as far as the frames can be followed, so that fuzzed input
// reaches the semantic checks. Safe for any bytes.
void ResealSegment(std::string& file);

}  // namespace cairn::raft
