#pragma once

#include <cstdint>
#include <string>

namespace cairn::kv::etcd::takeover {

// Where temporary files go: the arguments of ScratchFile::Open().
struct Scratch {
  std::string path;
  std::uint64_t reserve_bytes = 0;
};

}  // namespace cairn::kv::etcd::takeover
