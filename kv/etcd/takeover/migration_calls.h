#pragma once

#include <string_view>

#include "kv/etcd/takeover/forwarder.h"

namespace cairn::kv::etcd::takeover {

// What only this member knows. Either may be empty.
struct MemberNotes {
  std::string trouble;  // The latest error of its background jobs.
  std::string warning;
};

// Serves a method of cairn.v1.Migration until cairn has taken over. Blocks a thread of the forwarder.
Forwarded ServeMigrationCall(Forwarder& forwarder, std::string_view method, const MemberNotes& notes);

}  // namespace cairn::kv::etcd::takeover
