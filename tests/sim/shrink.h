#pragma once

#include <cstdint>
#include <functional>
#include <set>

namespace cairn::sim {

// Minimizes a failure: omits more and more of `parts` items while `fails(without)` holds. The result is
// minimal only in that no single item can be dropped, and not even that if `fails` gave up and returned
// false.
std::set<std::uint64_t> Shrink(std::uint64_t parts,
                               const std::function<bool(const std::set<std::uint64_t>& without)>& fails);

}  // namespace cairn::sim
