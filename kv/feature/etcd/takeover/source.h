#pragma once

#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "kv/client/client.h"
#include "kv/client/login.h"
#include "kv/client/response_check.h"
#include "kv/client/server_error.h"
#include "kv/config/settings.h"
#include "kv/model/revision.h"
#include "kv/tls/source.h"
#include "raft/base/status.h"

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

namespace pb = ::etcdserverpb;

using TtlByLease = absl::flat_hash_map<std::int64_t, std::int64_t>;

// A blocking client of the followed etcd. It rejects the responses of any other cluster. Thread-safe.
class Source {
 public:
  template <class Stub, class Request, class Response>
  using Method = grpc::Status (Stub::*)(grpc::ClientContext*, const Request&, Response*);

  // `connection` must outlive it. `cluster_id` returns 0 while any cluster will do.
  Source(SourceConnection& connection, std::function<std::uint64_t()> cluster_id)
      : connection_(connection), cluster_id_(std::move(cluster_id)) {}

  // Retries, on other endpoints unless `only` names one.
  template <class Stub, class Request, class Response>
  absl::StatusOr<Response> Read(Method<Stub, Request, Response> method, const Request& request,
                                std::optional<std::size_t> only = std::nullopt) {
    return Call(client::CallKind::kRead, method, request, only);
  }
  // Is sent at most once. client::OutcomeOf() tells whether a failed one may have taken effect.
  template <class Stub, class Request, class Response>
  absl::StatusOr<Response> Write(Method<Stub, Request, Response> method, const Request& request) {
    if (!cluster_matched_) CAIRN_RETURN_IF_ERROR(Header().status());
    return Call(client::CallKind::kWrite, method, request, std::nullopt);
  }

  // The header of a linearizable read.
  absl::StatusOr<pb::ResponseHeader> Header(std::optional<std::size_t> only = std::nullopt);
  absl::StatusOr<Revision> CurrentRevision();
  // An endpoint that has applied everything acknowledged before this call, for calls that read local state.
  absl::StatusOr<std::size_t> CurrentEndpoint();
  // etcd's compact revision, clamped to the given ones.
  absl::StatusOr<Revision> CompactRevision(Revision low, Revision high);
  // Returns the TTLs that arrived within `timeout`; 0 if a lease does not exist.
  absl::StatusOr<TtlByLease> Renew(const std::vector<std::int64_t>& leases,
                                   std::chrono::milliseconds timeout);
  // Returns the cluster ID, unless two endpoints that respond differ in it.
  absl::StatusOr<std::uint64_t> CheckEndpoints();
  absl::Status CheckHeader(const pb::ResponseHeader& header);

  // A client with connections of its own, so that a long stream does not delay calls. Blocks to log in.
  [[nodiscard]] std::unique_ptr<client::Client> NewClient(std::size_t first) const;
  [[nodiscard]] const std::string& user() const { return connection_.settings().user; }
  [[nodiscard]] bool has_credentials() const {
    return !user().empty() || !connection_.settings().cert_file.empty();
  }
  [[nodiscard]] const SourceConnection& connection() const { return connection_; }
  [[nodiscard]] Revision highest_seen() const { return Revision{highest_seen_.load()}; }

  void Stop();  // Cancels current and future calls.

 private:
  // A call goes to the next endpoint after this time. Checking a password takes long on a busy host.
  static constexpr std::chrono::seconds kAttemptTimeout{1};
  static constexpr std::chrono::seconds kLoginTimeout{5};

  // A client that has logged in, if it could.
  struct LoggedIn {
    std::shared_ptr<client::Client> client;
    std::size_t endpoint = 0;
    client::Login::Token token = nullptr;
  };

  template <class Stub, class Request, class Response>
  absl::StatusOr<Response> Call(client::CallKind kind, Method<Stub, Request, Response> method,
                                const Request& request, std::optional<std::size_t> only) {
    Response response;
    const auto attempt = [&](Stub& stub, grpc::ClientContext& context) {
      return client::RejectEmpty((stub.*method)(&context, request, &response), response);
    };
    constexpr bool kLogsIn = std::is_same_v<Request, pb::AuthenticateRequest>;
    CAIRN_RETURN_IF_ERROR(Converse<Stub>(kind, kLogsIn ? kLoginTimeout : kAttemptTimeout, only, attempt));
    CAIRN_RETURN_IF_ERROR(CheckHeader(response.header()));
    return response;
  }

  template <class Stub>
  absl::Status Converse(client::CallKind kind, std::chrono::seconds attempt_timeout,
                        std::optional<std::size_t> only,
                        absl::FunctionRef<grpc::Status(Stub&, grpc::ClientContext&)> talk) {
    CAIRN_ASSIGN_OR_RETURN(const LoggedIn login, LogIn());
    absl::Status status = login.client->caller().Converse<Stub>(
        kind, {.dial_timeout = kAttemptTimeout, .attempt_timeout = attempt_timeout}, only,
        [&](Stub& stub, grpc::ClientContext& context) {
          return RunAttempt(login, context, [&] { return talk(stub, context); });
        });
    // The next connection may lead to another cluster.
    if (absl::IsUnavailable(status)) cluster_matched_ = false;
    return status;
  }

  // The client would give a login only the time of one attempt.
  absl::StatusOr<LoggedIn> LogIn();
  grpc::Status RunAttempt(const LoggedIn& login, grpc::ClientContext& context,
                          absl::FunctionRef<grpc::Status()> call);

  SourceConnection& connection_;
  const std::function<std::uint64_t()> cluster_id_;
  std::atomic<bool> cluster_matched_ = false;
  std::atomic<std::int64_t> highest_seen_ = 0;

  absl::Mutex mu_;
  absl::flat_hash_set<grpc::ClientContext*> calls_ ABSL_GUARDED_BY(mu_);
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
};

// For logs and operators: the message, with the endpoint and advice if it came from etcd.
std::string DescribeError(const absl::Status& status);

// Runs call(0) to call(count - 1) on several threads, until one fails.
absl::Status CallConcurrently(std::size_t count, absl::FunctionRef<absl::Status(std::size_t)> call);

}  // namespace cairn::kv::etcd::takeover
