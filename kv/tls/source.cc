#include "kv/tls/source.h"

#include <utility>

#include "kv/tls/kept_revocations.h"
#include "raft/base/status.h"

namespace cairn::kv::tls {
namespace {

// At startup a damaged block is skipped, as in etcd. New damage is rejected as a probable partial write.
absl::StatusOr<std::shared_ptr<const Credentials>> ParseReloaded(const Credentials& before,
                                                                 const FileContents& files,
                                                                 const std::set<std::string>& member_hosts) {
  CAIRN_ASSIGN_OR_RETURN(std::shared_ptr<const Credentials> next,
                         Credentials::Parse(before.policy(), files, member_hosts));
  for (const auto& [path, count] : next->damaged_blocks()) {
    const auto known = before.damaged_blocks().find(path);
    if (known == before.damaged_blocks().end() || count > known->second)
      return absl::InvalidArgumentError(path + ": a PEM block is truncated or damaged");
  }
  return next;
}

}  // namespace

absl::StatusOr<std::shared_ptr<CredentialsSource>> CredentialsSource::Open(std::string port,
                                                                           const Policy& policy,
                                                                           Report report) {
  CAIRN_ASSIGN_OR_RETURN(const FileContents files, ReadPolicyFiles(policy));
  CAIRN_ASSIGN_OR_RETURN(std::shared_ptr<const Credentials> first, Credentials::Parse(policy, files));
  return std::shared_ptr<CredentialsSource>(
      new CredentialsSource(std::move(port), std::move(report), files, std::move(first)));
}

std::shared_ptr<const Credentials> CredentialsSource::current() const {
  const absl::MutexLock lock(&mu_);
  return current_;
}

absl::StatusOr<bool> CredentialsSource::Reload() {
  const std::shared_ptr<const Credentials> before = current();
  const absl::StatusOr<FileContents> previous = std::exchange(last_read_, ReadPolicyFiles(before->policy()));
  if (last_read_ != previous) return false;
  const bool is_new = last_read_ != last_tried_;
  if (is_new) {
    last_tried_ = last_read_;
    absl::StatusOr<std::shared_ptr<const Credentials>> parsed =
        last_read_.ok() ? ParseReloaded(*before, *last_read_, member_hosts_) : last_read_.status();
    reload_failing_ = !parsed.ok();
    waiting_ = parsed.value_or(nullptr);
    if (!parsed.ok()) return parsed.status();
  }
  if (waiting_ == nullptr) return false;
  const absl::Status authorities =
      before->CheckAuthorityDates().ok() ? waiting_->CheckAuthorityDates() : absl::OkStatus();
  absl::Status dates = before->CheckOwnDates().ok() ? waiting_->CheckOwnDates() : absl::OkStatus();
  dates.Update(authorities);
  reload_failing_ = !dates.ok();
  if (!dates.ok()) return is_new ? absl::StatusOr<bool>(dates) : ReloadTrust(*before, authorities.ok());
  FileContents files = WithKeptRevocations(before->policy(), in_force_, *last_tried_);
  keeps_revocations_ = files != *last_tried_;
  CAIRN_RETURN_IF_ERROR(Install(*before, std::move(files)));
  waiting_ = nullptr;
  return true;
}

// A certificate that waits for its dates must not delay a revocation.
bool CredentialsSource::ReloadTrust(const Credentials& before, bool takes_authorities) {
  const Policy& policy = before.policy();
  FileContents files = in_force_;
  if (!policy.crl_file.empty()) files[policy.crl_file] = last_tried_->at(policy.crl_file);
  if (!policy.ca_file.empty() && takes_authorities) files[policy.ca_file] = last_tried_->at(policy.ca_file);
  files = WithKeptRevocations(policy, in_force_, std::move(files));
  // It fails if one file has both the CAs and the certificate.
  return files != in_force_ && Install(before, std::move(files)).ok();
}

absl::Status CredentialsSource::SetMemberHosts(const std::set<std::string>& hosts) {
  if (hosts == member_hosts_) return absl::OkStatus();
  member_hosts_ = hosts;
  return Install(*current(), in_force_);
}

absl::Status CredentialsSource::Install(const Credentials& before, FileContents files) {
  CAIRN_ASSIGN_OR_RETURN(std::shared_ptr<const Credentials> next,
                         ParseReloaded(before, files, member_hosts_));
  in_force_ = std::move(files);
  const absl::MutexLock lock(&mu_);
  current_ = std::move(next);
  return absl::OkStatus();
}

void CredentialsSource::RecordFailure(std::string peer, std::string_view cause,
                                      std::chrono::steady_clock::time_point now) {
  ++failures_;
  HandshakeFailure failure{.peer = std::move(peer), .cause = std::string(cause)};
  {
    const absl::MutexLock lock(&mu_);
    if (now >= window_end_) {
      window_end_ = now + kReportWindow;
      reports_left_ = kReportsPerWindow;
    }
    if (reports_left_ == 0) {
      ++suppressed_;
      return;
    }
    --reports_left_;
    failure.suppressed = std::exchange(suppressed_, 0);
  }
  report_(failure);
}

}  // namespace cairn::kv::tls
