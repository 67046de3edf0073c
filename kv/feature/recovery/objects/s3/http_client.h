#pragma once

#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>
#include <absl/synchronization/notification.h>
#include <absl/time/time.h>

#include <memory>
#include <optional>
#include <vector>

#include "kv/feature/recovery/objects/s3/aws_config.h"
#include "kv/model/monotonic_time.h"

namespace cairn::kv::recovery::s3 {

// For a request that only asks which server responds. It ends with the response's headers, and takes at most
// five timeouts. The server is not verified, so the request must hold no secret.
struct HttpProbe {
  std::string unix_socket;  // Dialled in place of the URL's host, unless empty.
  std::string cert_pem;     // A client certificate and its key, or empty.
  std::string key_pem;
  bool http2 = false;  // With TLS it is offered beside HTTP/1.1; without, it is used at once.
};

struct HttpClientRequest {
  std::string method = "GET";
  std::string url;
  Strings headers = {};
  std::string_view body = {};
  std::string ca_file = {};
  std::string cert_file = {};  // A client certificate, and its key.
  std::string key_file = {};
  bool use_proxy = true;       // Whether https_proxy and the like apply.
  bool short_timeout = false;  // A sixth of the usual one.
  std::optional<HttpProbe> probe = std::nullopt;
};

struct HttpClientResponse {
  long status = 0;
  Strings headers = {};  // By their names in lower case.
  std::string body = {};
  bool http2 = false;
};

// Sends requests with libcurl, and keeps connections open between them. Follows no redirect. Thread-safe.
class HttpClient {
 public:
  // A request fails after `timeout` without progress, or 20 times that in all.
  explicit HttpClient(absl::Duration timeout);

  // Unavailable and DeadlineExceeded may pass on a retry.
  absl::StatusOr<HttpClientResponse> Send(const HttpClientRequest& request);
  // Returns false as soon as it is cancelled.
  bool Sleep(absl::Duration duration) { return !cancelled_.WaitForNotificationWithTimeout(duration); }
  // See ObjectStore::Cancel().
  void Cancel();
  bool PastFinalDeadline();

 private:
  using Handle = std::unique_ptr<void, void (*)(void*)>;

  Handle TakeHandle();

  const absl::Duration timeout_;
  absl::Notification cancelled_;
  absl::Mutex mu_;
  MonotonicTime final_deadline_ ABSL_GUARDED_BY(mu_) = MonotonicTime::Never();
  std::vector<Handle> idle_ ABSL_GUARDED_BY(mu_);  // At most one for each calling thread.
};

}  // namespace cairn::kv::recovery::s3
