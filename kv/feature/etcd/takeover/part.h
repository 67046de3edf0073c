#pragma once

#include <absl/status/statusor.h>

#include <memory>

#include "kv/feature/diagnosis/diagnostics.h"
#include "kv/node/parts/part.h"

namespace cairn::kv::etcd::takeover {

// With --follow-etcd, puts itself between the clients and Raft, and between the database and the watchers.
// Without it, keeps a member of a cluster that follows etcd from serving. Make it after `diagnosis`.
absl::StatusOr<std::unique_ptr<node::Part>> MakePart(node::PartContext& member,
                                                     const diagnosis::DiagnosisPart& diagnosis);

// Opens the TLS files for the calls to etcd, as NodeTls::other(). REQUIRES: settings.follow.
absl::Status OpenEtcdTls(const Settings& settings, node::NodeTls& tls);

}  // namespace cairn::kv::etcd::takeover
