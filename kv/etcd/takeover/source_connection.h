#pragma once

#include <absl/synchronization/mutex.h>

#include <atomic>
#include <memory>
#include <vector>

#include "kv/client/client.h"
#include "kv/config/settings.h"
#include "kv/tls/source.h"

namespace cairn::kv::etcd::takeover {

// Makes clients of the followed etcd, with the current certificates and password. Thread-safe, except that
// reloads must not overlap.
class SourceConnection {
 public:
  // Does not connect. The owner of `tls` reloads its files. If it is null, any TLS files are read once.
  static absl::StatusOr<std::unique_ptr<SourceConnection>> Open(const FollowSettings& settings,
                                                                std::shared_ptr<tls::CredentialsSource> tls);

  // Shared with the calls in flight, which finish on the old connections after a reload.
  [[nodiscard]] std::shared_ptr<client::Client> shared_client() const;
  [[nodiscard]] std::unique_ptr<client::Client> NewClient(std::size_t first) const;
  [[nodiscard]] const FollowSettings& settings() const { return settings_; }
  [[nodiscard]] client::TlsCredentials tls() const;  // Null without TLS.
  [[nodiscard]] client::ChannelOptions channel_options() const;
  // Rises when the certificates change.
  [[nodiscard]] std::uint64_t version() const { return version_; }

  absl::Status ReloadTls();
  bool ReloadPassword();  // Returns whether it has changed.
  void Disconnect();      // The next call connects again.

 private:
  SourceConnection(FollowSettings settings, std::shared_ptr<tls::CredentialsSource> tls, std::string password)
      : settings_(std::move(settings)), tls_(std::move(tls)), password_(std::move(password)) {}

  const FollowSettings settings_;
  const std::shared_ptr<tls::CredentialsSource> tls_;
  std::shared_ptr<const tls::Credentials> loaded_;  // What `endpoints_` use.
  std::atomic<std::uint64_t> version_ = 0;

  mutable absl::Mutex mu_;
  std::string password_ ABSL_GUARDED_BY(mu_);
  client::TlsCredentials credentials_ ABSL_GUARDED_BY(mu_);
  std::vector<client::Endpoint> endpoints_ ABSL_GUARDED_BY(mu_);
  std::shared_ptr<client::Client> client_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::kv::etcd::takeover
