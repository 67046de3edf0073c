#include "jepsen/cluster/mutual_tls.h"

#include <fmt/format.h>

#include "kv/tls/certificate_directory.h"
#include "raft/base/status.h"

namespace cairn::jepsen {

kv::client::TlsOptions RootCertificateIn(const std::string& directory) {
  return {.ca_file = directory + "/ca.crt",
          .cert_file = directory + "/root.crt",
          .key_file = directory + "/root.key"};
}

absl::StatusOr<MutualTls> PrepareMutualTls(const std::string& directory, const std::string& host) {
  CAIRN_RETURN_IF_ERROR(kv::tls::WriteClusterCertificates(directory, {host}, /*days=*/365).status());
  const kv::client::TlsOptions client = RootCertificateIn(directory);
  MutualTls result;
  CAIRN_ASSIGN_OR_RETURN(result.client, kv::client::LoadTls(client));
  for (const char* prefix : {"--", "--peer-"}) {
    result.server_flags.push_back(fmt::format("{}cert-file={}/{}.crt", prefix, directory, host));
    result.server_flags.push_back(fmt::format("{}key-file={}/{}.key", prefix, directory, host));
    result.server_flags.push_back(fmt::format("{}trusted-ca-file={}", prefix, client.ca_file));
    result.server_flags.push_back(fmt::format("{}client-cert-auth", prefix));
  }
  return result;
}

}  // namespace cairn::jepsen
