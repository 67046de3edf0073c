#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <chrono>
#include <cstddef>
#include <string>
#include <vector>

#include "kv/client/proto.h"
#include "kv/client/tls.h"

// How clients find a cluster that has been launched, and its leader.
namespace cairn::jepsen {

// Names the directory of `cairnctl cluster` without --dir.
inline constexpr char kClusterDirectoryVariable[] = "CAIRNCTL_CLUSTER_DIR";

// The environment that points cairnctl and etcdctl at a cluster, and at no other. A name without a value
// removes that variable. `directory` is the cluster's and gets cairnctl's contexts, and `login` is empty or
// NAME:PASSWORD.
std::vector<std::string> ClientVariables(const std::string& endpoints, const kv::client::TlsOptions& tls,
                                         const std::string& directory, const std::string& login = "");

// Polls all `size` members until a majority names the same leader, and that one responds too.
absl::StatusOr<std::size_t> FindAgreedLeader(
    std::size_t size,
    absl::FunctionRef<absl::StatusOr<kv::client::pb::StatusResponse>(std::size_t)> status_of,
    std::chrono::milliseconds timeout);

}  // namespace cairn::jepsen
