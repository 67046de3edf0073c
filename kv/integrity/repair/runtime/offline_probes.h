#pragma once

#include <absl/synchronization/mutex.h>

#include <memory>
#include <string>

#include "kv/api/backend/options.h"
#include "kv/api/http/http_server.h"
#include "kv/api/net/acceptor.h"
#include "kv/datadir/repair_files.h"

namespace cairn::node {

// Serves the client and metrics ports during a repair, so that a liveness probe does not end it and an alert
// can fire. gRPC connections are closed, which makes clients use another member.
class OfflineProbes {
 public:
  explicit OfflineProbes(const kv::ApiOptions& options);

  void Update(const RepairHistory& history);

 private:
  kv::api::HttpResponse Respond(const kv::api::HttpRequest& request);

  absl::Mutex mu_;
  RepairHistory history_ ABSL_GUARDED_BY(mu_);
  kv::api::HttpServer http_;
  std::unique_ptr<kv::api::Acceptor> acceptor_;  // Null if a port is taken.
};

}  // namespace cairn::node
