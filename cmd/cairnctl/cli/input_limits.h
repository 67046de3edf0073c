// The limits of what commands read. docs/reference/cairnctl.md states them.

#pragma once

#include <cstddef>
#include <cstdint>

namespace cairn::ctl {

// A value, a line or a transaction. It is above any server's request limit.
inline constexpr std::size_t kMaxRequestInputBytes = 128 << 20;
inline constexpr std::size_t kMaxTxnLines = 100'000;
inline constexpr std::size_t kMaxPasswordLineBytes = 4 << 10;
// A pipe that has to be read twice, and so is copied to a temporary file.
inline constexpr std::uint64_t kMaxPipeBytes = std::uint64_t{16} << 30;
inline constexpr std::uint64_t kMaxUtf16Bytes = 512 << 20;  // It is converted in memory.

}  // namespace cairn::ctl
