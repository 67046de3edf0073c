#include "jepsen/cluster/clients.h"

#include <fmt/format.h>

#include <map>
#include <string_view>

#include "jepsen/cluster/interrupt.h"

namespace cairn::jepsen {

std::vector<std::string> ClientVariables(const std::string& endpoints, const kv::client::TlsOptions& tls,
                                         const std::string& directory, const std::string& login) {
  // A context that is in use would contradict the endpoints.
  std::vector<std::string> variables = {
      "CAIRNCTL_CONTEXT", "CAIRNCTL_CONTEXTS_FILE=" + directory + "/contexts.yaml", "ETCDCTL_API=3",
      fmt::format("{}={}", kClusterDirectoryVariable, directory)};
  const std::map<std::string_view, std::string> values = {
      {"ENDPOINTS", endpoints}, {"CACERT", tls.ca_file}, {"CERT", tls.cert_file}, {"KEY", tls.key_file},
      {"USER", login},          {"PASSWORD", ""},        {"AUTH_JWT_TOKEN", ""},  {"DISCOVERY_SRV", ""}};
  for (const char* program : {"CAIRNCTL", "ETCDCTL"}) {
    for (const auto& [name, value] : values)
      variables.push_back(fmt::format("{}_{}{}{}", program, name, value.empty() ? "" : "=", value));
  }
  return variables;
}

absl::StatusOr<std::size_t> FindAgreedLeader(
    std::size_t size,
    absl::FunctionRef<absl::StatusOr<kv::client::pb::StatusResponse>(std::size_t)> status_of,
    std::chrono::milliseconds timeout) {
  const auto end = std::chrono::steady_clock::now() + timeout;
  while (!interrupted && std::chrono::steady_clock::now() < end) {
    std::map<std::uint64_t, std::size_t> votes;  // By reported leader ID.
    std::map<std::uint64_t, std::size_t> node_of_member;
    for (std::size_t i = 0; i < size; ++i) {
      const auto status = status_of(i);
      if (!status.ok()) continue;
      node_of_member[status->header().member_id()] = i;
      if (status->leader() != 0) ++votes[status->leader()];
    }
    for (const auto& [member, count] : votes) {
      const auto node = node_of_member.find(member);
      if (count > size / 2 && node != node_of_member.end()) return node->second;
    }
    Pause(std::chrono::milliseconds(20));
  }
  return absl::DeadlineExceededError("no majority agrees on a leader");
}

}  // namespace cairn::jepsen
