#include "kv/feature/recovery/objects/s3/http_client.h"

#include <absl/strings/ascii.h>
#include <curl/curl.h>
#include <dlfcn.h>
#include <fmt/format.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <utility>

#include "kv/config/settings_text.h"
#include "kv/model/monotonic_time.h"

namespace cairn::kv::recovery::s3 {
namespace {

constexpr std::size_t kLargestResponseBytes = 16 << 20;

// libcurl is loaded on first use, because loading its dependencies would slow every cairnctl command.
struct CurlLibrary {
  void* const library = ::dlopen("libcurl.so.4", RTLD_NOW);
  const std::string error =
      library == nullptr ? ::dlerror() : "";  // NOLINT(concurrency-mt-unsafe): per thread.
#define CAIRN_CURL_FUNCTION(name)       \
  decltype(&::curl_##name) const name = \
      reinterpret_cast<decltype(&::curl_##name)>(::dlsym(library, "curl_" #name))
  CAIRN_CURL_FUNCTION(global_init);
  CAIRN_CURL_FUNCTION(version_info);
  CAIRN_CURL_FUNCTION(slist_append);
  CAIRN_CURL_FUNCTION(slist_free_all);
  CAIRN_CURL_FUNCTION(easy_init);
  CAIRN_CURL_FUNCTION(easy_cleanup);
  CAIRN_CURL_FUNCTION(easy_reset);
  CAIRN_CURL_FUNCTION(easy_setopt);
  CAIRN_CURL_FUNCTION(easy_getinfo);
  CAIRN_CURL_FUNCTION(easy_perform);
  CAIRN_CURL_FUNCTION(easy_nextheader);
  CAIRN_CURL_FUNCTION(easy_strerror);
#undef CAIRN_CURL_FUNCTION
  const bool started =
      library != nullptr && easy_nextheader != nullptr && global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK;
};

const CurlLibrary& Curl() {
  static const auto* const curl = new CurlLibrary();  // Threads may use it during exit.
  return *curl;
}

void SetTrust(CURL* curl, const std::string& ca_file) {
  if (!ca_file.empty()) {
    Curl().easy_setopt(curl, CURLOPT_CAINFO, ca_file.c_str());
    Curl().easy_setopt(curl, CURLOPT_CAPATH, nullptr);
    return;
  }
  // The tarball takes Debian's libcurl to systems that keep their certificates elsewhere.
  for (const char* path : {Curl().version_info(CURLVERSION_NOW)->cainfo, "/etc/pki/tls/certs/ca-bundle.crt",
                           "/etc/ssl/ca-bundle.pem"}) {
    if (path == nullptr || ::access(path, R_OK) != 0) continue;
    Curl().easy_setopt(curl, CURLOPT_CAINFO, path);
    return;
  }
}

// One request on a borrowed handle.
class CurlTransfer {
 public:
  CurlTransfer(HttpClient& client, CURL* curl, absl::Duration timeout)
      : client_(client), curl_(curl), timeout_(timeout) {
    Set(CURLOPT_PROTOCOLS_STR, "http,https");
    Set(CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});
    Set(CURLOPT_USERAGENT, "cairn");
    Set(CURLOPT_NOSIGNAL, 1L);
    Set(CURLOPT_QUICK_EXIT, 1L);  // Does not wait for a hung name lookup.
    Set(CURLOPT_TIMEOUT_MS, long{absl::ToInt64Milliseconds(20 * timeout)});
    Set(CURLOPT_ERRORBUFFER, error_.data());
    Set(CURLOPT_WRITEFUNCTION, &OnBody);
    Set(CURLOPT_WRITEDATA, this);
    Set(CURLOPT_XFERINFOFUNCTION, &OnProgress);
    Set(CURLOPT_XFERINFODATA, this);
    Set(CURLOPT_NOPROGRESS, 0L);
  }
  CurlTransfer(const CurlTransfer&) = delete;
  ~CurlTransfer() {
    Curl().easy_reset(curl_);
    Curl().slist_free_all(headers_);
  }

  absl::StatusOr<HttpClientResponse> Run(const HttpClientRequest& request) {
    for (const auto& [name, value] : request.headers) {
      if (HasControlCharacter(value))
        return absl::InvalidArgumentError("the value for " + name + " has a line break or control character");
      headers_ = Curl().slist_append(headers_, fmt::format("{}: {}", name, value).c_str());
    }
    Describe(request);
    if (request.probe) DescribeProbe(*request.probe, request.url);
    const CURLcode code = Curl().easy_perform(curl_);
    if (code != CURLE_OK && !(request.probe && code == CURLE_WRITE_ERROR)) return Failure(code);
    Curl().easy_getinfo(curl_, CURLINFO_RESPONSE_CODE, &response_.status);
    long version = 0;
    Curl().easy_getinfo(curl_, CURLINFO_HTTP_VERSION, &version);
    response_.http2 = version == CURL_HTTP_VERSION_2_0;
    for (curl_header* each = nullptr;
         (each = Curl().easy_nextheader(curl_, CURLH_HEADER, -1, each)) != nullptr;)
      response_.headers[absl::AsciiStrToLower(each->name)] = each->value;
    return std::move(response_);
  }

 private:
  void Set(CURLoption option, auto value) { Curl().easy_setopt(curl_, option, value); }

  void Describe(const HttpClientRequest& request) {
    Set(CURLOPT_URL, request.url.c_str());
    Set(CURLOPT_CUSTOMREQUEST, request.method.c_str());
    Set(CURLOPT_HTTPHEADER, headers_);
    SetTrust(curl_, request.ca_file);
    if (!request.cert_file.empty()) {
      Set(CURLOPT_SSLCERT, request.cert_file.c_str());
      Set(CURLOPT_SSLKEY, request.key_file.c_str());
    }
    if (!request.use_proxy) Set(CURLOPT_PROXY, "");
    if (request.method == "PUT" || request.method == "POST") {
      Set(CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(request.body.size()));
      Set(CURLOPT_POSTFIELDS, request.body.empty() ? "" : request.body.data());
    }
  }

  void DescribeProbe(const HttpProbe& probe, std::string_view url) {
    Set(CURLOPT_TIMEOUT_MS, long{absl::ToInt64Milliseconds(5 * timeout_)});
    awaits_lookup_ = true;  // A resolver waits 5 s for a failed name server.
    Set(CURLOPT_WRITEFUNCTION, &RejectBody);
    Set(CURLOPT_SSL_VERIFYPEER, 0L);
    Set(CURLOPT_SSL_VERIFYHOST, 0L);
    if (probe.http2) {
      Set(CURLOPT_HTTP_VERSION,
          long{url.starts_with("https:") ? CURL_HTTP_VERSION_2TLS : CURL_HTTP_VERSION_2_PRIOR_KNOWLEDGE});
    } else {
      Set(CURLOPT_SSL_ENABLE_ALPN, 0L);  // A peer port may offer only h2.
    }
    if (!probe.unix_socket.empty()) Set(CURLOPT_UNIX_SOCKET_PATH, probe.unix_socket.c_str());
    SetPem(CURLOPT_SSLCERT_BLOB, probe.cert_pem);
    SetPem(CURLOPT_SSLKEY_BLOB, probe.key_pem);
  }

  void SetPem(CURLoption option, std::string pem) {
    curl_blob blob{.data = pem.data(), .len = pem.size(), .flags = CURL_BLOB_COPY};
    if (!pem.empty()) Set(option, &blob);
  }

  absl::Status Failure(CURLcode code) const {
    const std::string text = error_[0] != '\0' ? error_.data() : Curl().easy_strerror(code);
    switch (code) {
      case CURLE_ABORTED_BY_CALLBACK:
        if (client_.PastFinalDeadline()) return absl::CancelledError("cancelled");
        return absl::DeadlineExceededError("the server has not responded for " +
                                           absl::FormatDuration(timeout_));
      case CURLE_WRITE_ERROR:
        return absl::UnknownError("the response is larger than 16 MiB");
      case CURLE_PEER_FAILED_VERIFICATION:
      case CURLE_SSL_CACERT_BADFILE:
        return absl::UnauthenticatedError(text + "; check AWS_CA_BUNDLE or the system's ca-certificates");
      default:
        return absl::UnavailableError(text);
    }
  }

  static std::size_t RejectBody(char*, std::size_t, std::size_t, void*) { return 0; }

  static std::size_t OnBody(char* data, std::size_t, std::size_t bytes, void* self) {
    std::string& body = static_cast<CurlTransfer*>(self)->response_.body;
    if (body.size() + bytes > kLargestResponseBytes) return 0;
    body.append(data, bytes);
    return bytes;
  }

  // libcurl calls it at least once a second.
  static int OnProgress(void* self, curl_off_t, curl_off_t received, curl_off_t, curl_off_t sent) {
    CurlTransfer& transfer = *static_cast<CurlTransfer*>(self);
    const auto now = std::chrono::steady_clock::now();
    if (std::exchange(transfer.bytes_, received + sent) != received + sent) transfer.progressed_ = now;
    if (curl_off_t lookup = 0; transfer.awaits_lookup_) {
      Curl().easy_getinfo(transfer.curl_, CURLINFO_NAMELOOKUP_TIME_T, &lookup);
      transfer.awaits_lookup_ = lookup == 0;
      transfer.progressed_ = now;
    }
    return absl::FromChrono(now - transfer.progressed_) > transfer.timeout_ ||
           transfer.client_.PastFinalDeadline();
  }

  HttpClient& client_;
  CURL* const curl_;
  const absl::Duration timeout_;
  curl_slist* headers_ = nullptr;
  std::array<char, CURL_ERROR_SIZE> error_ = {};
  HttpClientResponse response_;
  bool awaits_lookup_ = false;
  curl_off_t bytes_ = 0;
  std::chrono::steady_clock::time_point progressed_ = std::chrono::steady_clock::now();
};

}  // namespace

HttpClient::HttpClient(absl::Duration timeout) : timeout_(timeout) {}

HttpClient::Handle HttpClient::TakeHandle() {
  const absl::MutexLock lock(&mu_);
  if (idle_.empty()) return {Curl().easy_init(), Curl().easy_cleanup};
  Handle handle = std::move(idle_.back());
  idle_.pop_back();
  return handle;
}

absl::StatusOr<HttpClientResponse> HttpClient::Send(const HttpClientRequest& request) {
  if (PastFinalDeadline()) return absl::CancelledError("cancelled");
  if (!Curl().started) return absl::InternalError("libcurl 7.88 or later could not start. " + Curl().error);
  Handle handle = TakeHandle();
  if (handle == nullptr) return absl::InternalError("libcurl could not start");
  absl::StatusOr<HttpClientResponse> response =
      CurlTransfer(*this, handle.get(), request.short_timeout ? timeout_ / 6 : timeout_).Run(request);
  const absl::MutexLock lock(&mu_);
  // A retry gets a new connection and a new name lookup.
  if (response.ok() && response->status < 500) idle_.push_back(std::move(handle));
  return response;
}

void HttpClient::Cancel() {
  const absl::MutexLock lock(&mu_);
  if (cancelled_.HasBeenNotified()) return;
  final_deadline_ = MonotonicNow() + absl::Seconds(1);
  cancelled_.Notify();
}

bool HttpClient::PastFinalDeadline() {
  const absl::MutexLock lock(&mu_);
  return MonotonicNow() >= final_deadline_;
}

}  // namespace cairn::kv::recovery::s3
