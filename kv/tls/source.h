#pragma once

#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>

#include "kv/tls/credentials.h"

namespace cairn::kv::tls {

struct HandshakeFailure {
  std::string peer;
  std::string cause;
  std::uint64_t suppressed = 0;  // Failures since the last one reported.
};

// Holds the current credentials of the client or peer port, reloads them, and counts handshake failures.
// Thread-safe, except that calls to Reload() and SetMemberHosts() must not overlap.
class CredentialsSource {
 public:
  static constexpr int kReportsPerWindow = 10;
  static constexpr std::chrono::seconds kReportWindow{10};
  using Report = std::function<void(const HandshakeFailure&)>;  // Called on any thread.

  static absl::StatusOr<std::shared_ptr<CredentialsSource>> Open(std::string port, const Policy& policy,
                                                                 Report report);

  [[nodiscard]] const std::string& port() const { return port_; }  // "client" or "peer".
  [[nodiscard]] std::shared_ptr<const Credentials> current() const;

  // Loads changed files once two consecutive calls have read the same contents, so that a writer can finish.
  // Returns true if current() changed. Invalid files are reported once and leave current() unchanged. An own
  // certificate or a whole CA file that is outside its dates is reported too, and waits while revocations
  // take effect.
  absl::StatusOr<bool> Reload();
  // Whether what is in force differs from the files, so that a restart would fail or change it.
  [[nodiscard]] bool reload_failing() const { return reload_failing_ || keeps_revocations_; }
  // Whether a list that the CRL file no longer has stays in force, because its CA is still trusted.
  [[nodiscard]] bool keeps_revocations() const { return keeps_revocations_; }

  // For a policy that excludes clients: from now on a certificate needs the CN of the port's own, or one of
  // these hosts. That also applies to open connections. An empty set lifts the rule.
  absl::Status SetMemberHosts(const std::set<std::string>& hosts);

  // Counts a rejected connection, and reports it within the rate limit.
  void RecordFailure(std::string peer, std::string_view cause,
                     std::chrono::steady_clock::time_point now = std::chrono::steady_clock::now());
  [[nodiscard]] std::uint64_t failures() const { return failures_; }

 private:
  CredentialsSource(std::string port, Report report, const FileContents& files,
                    std::shared_ptr<const Credentials> first)
      : port_(std::move(port)),
        report_(std::move(report)),
        last_read_(files),
        last_tried_(files),
        in_force_(files),
        current_(std::move(first)) {}

  bool ReloadTrust(const Credentials& before, bool takes_authorities);
  absl::Status Install(const Credentials& before, FileContents files);

  const std::string port_;
  const Report report_;
  absl::StatusOr<FileContents> last_read_;
  absl::StatusOr<FileContents> last_tried_;
  FileContents in_force_;
  std::shared_ptr<const Credentials> waiting_;  // From `last_tried_`, until its dates allow it.
  std::set<std::string> member_hosts_;
  std::atomic<bool> reload_failing_{false};
  std::atomic<bool> keeps_revocations_{false};
  std::atomic<std::uint64_t> failures_{0};

  mutable absl::Mutex mu_;
  std::shared_ptr<const Credentials> current_ ABSL_GUARDED_BY(mu_);
  std::chrono::steady_clock::time_point window_end_ ABSL_GUARDED_BY(mu_);
  int reports_left_ ABSL_GUARDED_BY(mu_) = 0;
  std::uint64_t suppressed_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace cairn::kv::tls
