#include "kv/assembly/preflight/preflight.h"

#include <absl/status/status.h>
#include <absl/strings/str_replace.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "kv/api/port/net/acceptor.h"
#include "kv/auth/jwt_signer.h"
#include "kv/auth/password.h"
#include "kv/config/security_settings.h"
#include "kv/datadir/member_folder.h"
#include "kv/feature/etcd/swap/etcd_release.h"
#include "kv/feature/etcd/swap/layout.h"
#include "kv/feature/recovery/objects/encrypted_store.h"
#include "kv/membership/join_credentials.h"
#include "kv/tls/credentials.h"
#include "raft/base/errno_text.h"
#include "raft/base/status.h"

namespace cairn::kv::assembly {
namespace {

int WriteAccessError(const std::filesystem::path& path) {
  return ::faccessat(AT_FDCWD, path.c_str(), W_OK, AT_EACCESS) == 0 ? 0 : errno;
}

absl::Status WriteAccessStatus(const std::string& path, int error) {
  if (error == 0) return absl::OkStatus();
  return absl::InvalidArgumentError(fmt::format("cannot open {} for writing: {}", path, ErrnoText(error)));
}

// The directory, and its parents, may be yet to be created.
absl::Status CheckWritableDirectory(const std::string& path) {
  for (std::filesystem::path each = path;; each = each.parent_path()) {
    const int error = WriteAccessError(each / ".");
    if (error != ENOENT || !each.has_relative_path()) return WriteAccessStatus(path, error);
  }
}

// The file may be yet to be created, but not its directory.
absl::Status CheckWritableFile(const std::string& path) {
  if (std::error_code ignored; std::filesystem::is_directory(path, ignored))
    return WriteAccessStatus(path, EISDIR);
  const int error = WriteAccessError(path);
  return WriteAccessStatus(
      path, error == ENOENT ? WriteAccessError(std::filesystem::path(path).parent_path() / ".") : error);
}

std::string BoundHost(const Url& url) { return url.IsWildcard() ? "" : url.host; }

// Holds its sockets until it is destroyed, so that the kernel finds the addresses that overlap.
class TrialListeners {
 public:
  explicit TrialListeners(PortUse ports) : ports_(ports) {}

  absl::Status Add(std::string_view flag, const std::vector<Url>& urls) {
    for (const Url& url : urls) {
      const auto shares_socket = [&url](const Url& other) {
        return url.tls && !other.tls && BoundHost(other) == BoundHost(url) && other.port == url.port &&
               other.path == url.path;
      };
      if (std::ranges::any_of(urls, shares_socket)) continue;
      CAIRN_RETURN_IF_ERROR(
          Annotate(ports_ == PortUse::kFree ? Bind(url, url.port) : BindBesideEtcd(url), flag));
    }
    return absl::OkStatus();
  }

 private:
  absl::Status Bind(const Url& url, std::uint16_t port) {
    const ListenAddress address{.host = BoundHost(url), .port = port, .path = url.path};
    CAIRN_ASSIGN_OR_RETURN(auto acceptor, api::Acceptor::Bind({.listen = {address}}));
    bound_.push_back(std::move(acceptor));
    return absl::OkStatus();
  }

  absl::Status BindBesideEtcd(const Url& url) {
    if (!url.path.empty()) {
      if (!paths_.insert(url.path).second) return absl::InvalidArgumentError(url.path + " is listed twice");
      return CheckWritableFile(url.path);
    }
    std::uint16_t& substitute = substitutes_[url.port];
    const absl::Status status = Bind(url, substitute);
    if (status.ok() && url.port != 0) substitute = bound_.back()->ports().front();
    return {status.code(), absl::StrReplaceAll(status.message(), {{fmt::format(":{}: ", substitute),
                                                                   fmt::format(":{}: ", url.port)}})};
  }

  const PortUse ports_;
  std::vector<std::unique_ptr<api::Acceptor>> bound_;
  std::map<std::uint16_t, std::uint16_t> substitutes_;  // By the configured port.
  std::set<std::string> paths_;
};

}  // namespace

absl::Status CheckListeners(const Settings& settings, PortUse ports) {
  TrialListeners trial(ports);
  CAIRN_RETURN_IF_ERROR(trial.Add("--listen-client-urls", settings.listen_client_urls));
  CAIRN_RETURN_IF_ERROR(trial.Add("--listen-client-http-urls", settings.listen_client_http_urls));
  CAIRN_RETURN_IF_ERROR(trial.Add("--listen-metrics-urls", settings.listen_metrics_urls));
  return trial.Add("--listen-peer-urls", settings.listen_peer_urls);
}

namespace {

bool IsPipe(const std::string& path) {
  std::error_code error;
  return std::filesystem::is_other(path, error);
}

absl::Status CheckTlsFiles(std::optional<tls::Policy> policy) {
  if (!policy) return absl::OkStatus();
  if (policy->self_signed) policy->certificate_file = policy->key_file = "";  // The start writes them.
  CAIRN_ASSIGN_OR_RETURN(const tls::FileContents contents, tls::ReadPolicyFiles(*policy));
  return tls::Credentials::Parse(*policy, contents).status();
}

absl::Status CheckOutput(const std::string& output, bool creates_directories) {
  if (output == "stderr" || output == "stdout" || output == kJournalOutput || IsPipe(output))
    return absl::OkStatus();
  if (std::error_code error; !creates_directories || std::filesystem::exists(output, error))
    return CheckWritableFile(output);
  return CheckWritableDirectory(std::filesystem::path(output).parent_path());
}

}  // namespace

absl::Status CheckNamedFiles(const Settings& settings) {
  CAIRN_RETURN_IF_ERROR(Annotate(CheckTlsFiles(settings.client_tls), "TLS of the client port"));
  CAIRN_RETURN_IF_ERROR(Annotate(CheckTlsFiles(settings.peer_tls), "TLS of the peer port"));
  const std::optional<JwtOptions>& jwt = settings.auth.jwt;
  if (jwt && !IsPipe(jwt->private_key_file) && !IsPipe(jwt->public_key_file))
    CAIRN_RETURN_IF_ERROR(Annotate(auth::JwtSigner::Open(*jwt).status(), "--auth-token"));
  for (const std::string& output : settings.auth.audit_outputs)
    CAIRN_RETURN_IF_ERROR(Annotate(CheckOutput(output, /*creates_directories=*/false), "--audit-log"));
  if (const std::string& key = settings.archive_key_file; !key.empty() && !IsPipe(key))
    CAIRN_RETURN_IF_ERROR(Annotate(recovery::ReadObjectKey(key).status(), "--archive-key-file"));
  for (const std::string& output : settings.log.outputs)
    CAIRN_RETURN_IF_ERROR(Annotate(CheckOutput(output, /*creates_directories=*/true), "--log-outputs"));
  const bool enables_auth = !settings.root_password_file.empty();
  if (enables_auth) CAIRN_RETURN_IF_ERROR(auth::ReadRootPassword(settings.root_password_file).status());
  return JoinCredentials(settings).CheckUsable(enables_auth && settings.self_managed);
}

namespace {

absl::Status CheckEtcdDirectories(const Settings& settings) {
  const etcd::swap::Layout layout(settings);
  if (!layout.IsTakenOver()) CAIRN_RETURN_IF_ERROR(MemberFolder(settings.data_directory).CheckSameVolume());
  CAIRN_RETURN_IF_ERROR(Annotate(CheckWritableDirectory(settings.data_directory), "--data-dir"));
  CAIRN_RETURN_IF_ERROR(layout.CheckNoRemains());
  CAIRN_RETURN_IF_ERROR(etcd::swap::CheckHasWal(layout.etcd_wal()));
  return Annotate(CheckWritableDirectory(layout.log()), "the directory of the Raft log");
}

}  // namespace

absl::Status CheckBeforeSwap(const Settings& settings, PortUse ports) {
  CAIRN_RETURN_IF_ERROR(etcd::swap::CheckNotFollowing(settings));
  CAIRN_RETURN_IF_ERROR(CheckOpenStoreAllowed(settings));
  CAIRN_RETURN_IF_ERROR(etcd::swap::ChecksOfRelease(settings.previous_etcd_version, "").status());
  CAIRN_RETURN_IF_ERROR(CheckEtcdDirectories(settings));
  CAIRN_RETURN_IF_ERROR(CheckNamedFiles(settings));
  return CheckListeners(settings, ports);
}

}  // namespace cairn::kv::assembly
