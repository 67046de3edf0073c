#pragma once

#include <atomic>
#include <chrono>
#include <string_view>

#include "kv/api/backend/backend.h"
#include "kv/api/port/http/http_server.h"

namespace cairn::kv::profile {

// Serves /debug/pprof, taking profiles on its own threads. Destroy it after setting Backend::draining, which
// ends running profiles.
class ProfileRoutes {
 public:
  explicit ProfileRoutes(api::Backend& backend) : backend_(backend) {}

  // For Backend::pages. Runs on the HTTP server's thread.
  bool Serve(const api::HttpRequest& request, const api::HttpServer::Exchange& exchange);

 private:
  // `wait` pauses for a moment, and returns whether there is time left.
  using Take = absl::StatusOr<std::string> (*)(api::Backend& backend, absl::FunctionRef<bool()> wait);
  struct Kind {
    Take take;
    int default_seconds;  // 0: the profile has no duration.
    const char* content_type;
  };

  void Handle(const api::HttpRequest& request, const api::HttpServer::Exchange& exchange);
  void Start(const Kind& kind, std::atomic<bool>& running, const api::HttpRequest& request,
             const api::HttpServer::Exchange& exchange);

  api::Backend& backend_;
  std::atomic<bool> cpu_running_{false};
  std::atomic<bool> heap_running_{false};
  std::atomic<bool> trace_running_{false};
  api::BlockingPool worker_{3, 3};
};

}  // namespace cairn::kv::profile
