#pragma once

#include <atomic>
#include <chrono>
#include <string_view>

#include "kv/api/backend/backend.h"
#include "kv/api/port/http/http_server.h"

namespace cairn::kv::api {

// Serves /debug/pprof, taking profiles on its own threads. Destroy it after setting Backend::draining, which
// ends running profiles.
class ProfileRoutes {
 public:
  explicit ProfileRoutes(Backend& backend) : backend_(backend) {}

  [[nodiscard]] bool Serves(std::string_view path) const;
  void Handle(const HttpRequest& request, const HttpServer::Exchange& exchange);  // On the server's thread.

 private:
  // `wait` pauses for a moment, and returns whether there is time left.
  using Take = absl::StatusOr<std::string> (*)(Backend& backend, absl::FunctionRef<bool()> wait);
  struct Kind {
    Take take;
    int default_seconds;  // 0: the profile has no duration.
    const char* content_type;
  };

  void Start(const Kind& kind, std::atomic<bool>& running, const HttpRequest& request,
             const HttpServer::Exchange& exchange);

  Backend& backend_;
  std::atomic<bool> cpu_running_{false};
  std::atomic<bool> heap_running_{false};
  std::atomic<bool> trace_running_{false};
  BlockingPool worker_{3, 3};
};

}  // namespace cairn::kv::api
