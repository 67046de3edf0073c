#include "kv/tls/source.h"

#include <utility>

#include "raft/base/status.h"

namespace cairn::kv::tls {
namespace {

// At startup a damaged block is skipped, as in etcd. New damage is rejected as a probable partial write.
absl::StatusOr<std::shared_ptr<const Credentials>> ParseReloaded(const Credentials& before,
                                                                 const FileContents& files) {
  CAIRN_ASSIGN_OR_RETURN(std::shared_ptr<const Credentials> next, Credentials::Parse(before.policy(), files));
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
        last_read_.ok() ? ParseReloaded(*before, *last_read_) : last_read_.status();
    reload_failing_ = !parsed.ok();
    waiting_ = parsed.value_or(nullptr);
    if (!parsed.ok()) return parsed.status();
  }
  if (waiting_ == nullptr) return false;
  const absl::Status dates = before->CheckOwnDates().ok() ? waiting_->CheckOwnDates() : absl::OkStatus();
  reload_failing_ = !dates.ok();
  if (!dates.ok()) return is_new ? absl::StatusOr<bool>(dates) : ReloadTrust(*before);
  in_force_ = *last_tried_;
  const absl::MutexLock lock(&mu_);
  current_ = std::exchange(waiting_, nullptr);
  return true;
}

// A certificate that waits for its dates must not delay a revocation.
bool CredentialsSource::ReloadTrust(const Credentials& before) {
  FileContents files = in_force_;
  for (const std::string& path : {before.policy().ca_file, before.policy().crl_file}) {
    if (!path.empty()) files[path] = last_tried_->at(path);
  }
  if (files == in_force_) return false;
  absl::StatusOr<std::shared_ptr<const Credentials>> next = ParseReloaded(before, files);
  if (!next.ok()) return false;  // One file has both the CAs and the certificate.
  in_force_ = std::move(files);
  const absl::MutexLock lock(&mu_);
  current_ = *std::move(next);
  return true;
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
