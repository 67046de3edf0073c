#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <grpcpp/client_context.h>

#include <chrono>
#include <memory>
#include <vector>

#include "kv/client/endpoint.h"
#include "kv/client/retry.h"

namespace cairn::kv::client {

class ConnectDiagnosis;
class HealthMemory;
class Login;

// A cluster's endpoints, with a channel and recent health for each. Thread-safe. Channels are shared and may
// outlive this object.
class Endpoints {
 public:
  // `first` is the endpoint to try first. REQUIRES: endpoints is not empty.
  Endpoints(std::vector<Endpoint> endpoints, const ChannelOptions& options, std::size_t first = 0);
  ~Endpoints();

  std::size_t size() const { return endpoints_.size(); }
  const std::string& name(std::size_t endpoint) const { return endpoints_.at(endpoint).name; }
  bool uses_tls(std::size_t endpoint) const { return endpoints_.at(endpoint).tls != nullptr; }
  const std::shared_ptr<grpc::Channel>& channel(std::size_t endpoint) const { return channels_.at(endpoint); }
  Login& login() { return *login_; }

  // Waits for a connection. An error starts with "cannot connect" and names the cause.
  grpc::Status Connect(std::size_t endpoint, std::chrono::system_clock::time_point deadline) const;

  // How much of `timeout` to wait for a connection to one endpoint before the next is tried. The attempt goes
  // on in the background, so a slow endpoint is found connected in a later round.
  std::chrono::milliseconds ConnectShare(std::chrono::milliseconds timeout) const;
  // Starts connecting for a stream. Returns how long to wait for the stream to start: at most `timeout`, and
  // `retry_timeout` if the last attempt to connect failed.
  std::chrono::milliseconds PrepareStream(std::size_t endpoint, grpc::ClientContext& context,
                                          std::chrono::milliseconds timeout,
                                          std::chrono::milliseconds retry_timeout) const;

  std::vector<std::size_t> Order() const ABSL_LOCKS_EXCLUDED(mu_);
  void Succeeded(std::size_t endpoint) ABSL_LOCKS_EXCLUDED(mu_);
  void Failed(std::size_t endpoint) ABSL_LOCKS_EXCLUDED(mu_);
  // Whether the endpoint succeeded within the last second, and has not failed since.
  bool RespondedRecently(std::size_t endpoint) const ABSL_LOCKS_EXCLUDED(mu_);

  // "a, b, c", for messages.
  std::string Names() const;

 private:
  const std::vector<Endpoint> endpoints_;
  std::vector<std::shared_ptr<grpc::Channel>> channels_;  // Fixed after construction.
  const std::unique_ptr<ConnectDiagnosis> diagnosis_;
  mutable absl::Mutex mu_;
  const std::unique_ptr<HealthMemory> health_ ABSL_PT_GUARDED_BY(mu_);
  std::vector<SteadyTime> recent_until_ ABSL_GUARDED_BY(mu_);  // Per endpoint, for RespondedRecently().
  const std::unique_ptr<Login> login_;
};

}  // namespace cairn::kv::client
