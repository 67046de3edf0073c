#pragma once

#include <absl/synchronization/mutex.h>

#include <functional>
#include <memory>

#include "kv/api/backend/options.h"
#include "kv/api/port/http/http_server.h"
#include "kv/api/port/net/acceptor.h"
#include "kv/datadir/repair_files.h"

namespace cairn::kv::repair {

// Serves the client and metrics ports of a member that is not running yet, so that a liveness probe does not
// end it. gRPC connections are closed, which makes clients use another member.
class OfflineProbes {
 public:
  // Responds to every request except /livez. Called on the server's thread.
  using Handler = std::function<api::HttpResponse(const api::HttpRequest&)>;

  OfflineProbes(const ApiOptions& options, Handler handler);

  [[nodiscard]] const absl::Status& listening() const { return listening_; }  // Fails if a port is taken.

  // The response of /health. An empty `problem` means healthy.
  static api::HttpResponse Health(std::string_view problem);

 private:
  [[nodiscard]] api::HttpResponse Respond(const api::HttpRequest& request) const;

  const Handler handler_;
  absl::Status listening_;
  api::HttpServer http_;
  std::unique_ptr<api::Acceptor> acceptor_;  // Null if a port is taken.
};

// Also serves the repair's metrics, so that an alert can fire. Thread-safe.
class RepairProbes {
 public:
  explicit RepairProbes(const ApiOptions& options)
      : probes_(options, std::bind_front(&RepairProbes::Respond, this)) {}

  void Update(const RepairHistory& history);

 private:
  api::HttpResponse Respond(const api::HttpRequest& request);

  absl::Mutex mu_;
  RepairHistory history_ ABSL_GUARDED_BY(mu_);
  OfflineProbes probes_;
};

}  // namespace cairn::kv::repair
