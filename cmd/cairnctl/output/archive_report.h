#pragma once

#include <string>
#include <vector>

#include "kv/model/stamp.h"
#include "kv/recovery/archive/verify.h"

namespace cairn::ctl {

// The result of `archive status` or `archive verify`.
struct ArchiveReport {
  struct History {
    std::string id;
    kv::recovery::archive::pb::Manifest manifest;
    kv::recovery::archive::Coverage coverage;
  };
  kv::WallTime now;
  bool verified = false;
  std::vector<absl::Status> problems;
  std::vector<History> histories = {};
};

std::string ArchiveText(const ArchiveReport& report);
std::string ArchiveJson(const ArchiveReport& report);

}  // namespace cairn::ctl
