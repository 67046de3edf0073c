#include "kv/feature/recovery/objects/s3/aws_credentials.h"

#include <absl/status/statusor.h>
#include <absl/time/clock.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <string>

#include "kv/config/settings_text.h"
#include "kv/feature/recovery/objects/s3/aws_config.h"
#include "kv/feature/recovery/objects/s3/aws_responses.h"
#include "kv/feature/recovery/objects/s3/http_client.h"
#include "raft/base/status.h"
#include "raft/base/unique_fd.h"

namespace cairn::kv::recovery::s3 {
namespace {

// The command gets its own process group, and none of this process's sockets, locks or signal settings.
absl::StatusOr<pid_t> StartCredentialProcess(const std::string& command, const UniqueFd& output) {
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  posix_spawn_file_actions_adddup2(&actions, output.get(), STDOUT_FILENO);
  posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
#if __GLIBC_PREREQ(2, 34)  // Before that, only O_CLOEXEC closes descriptors.
  posix_spawn_file_actions_addclosefrom_np(&actions, STDERR_FILENO + 1);
#endif
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t signals;
  sigemptyset(&signals);
  posix_spawnattr_setsigmask(&attributes, &signals);
  sigfillset(&signals);
  posix_spawnattr_setsigdefault(&attributes, &signals);
  posix_spawnattr_setflags(&attributes,
                           POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
  const std::array<const char*, 4> words = {"sh", "-c", command.c_str(), nullptr};
  pid_t child = 0;
  const int error =
      posix_spawn(&child, "/bin/sh", &actions, &attributes, const_cast<char* const*>(words.data()), environ);
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&actions);
  if (error != 0) return absl::ErrnoToStatus(error, "cannot start /bin/sh");
  return child;
}

// Returns the output once `child` has exited. Errors omit the command and its output, which may hold secrets.
absl::StatusOr<std::string> AwaitCredentialProcess(HttpClient& http, pid_t child, const UniqueFd& output) {
  constexpr std::size_t kMaxBytes = 64 << 10;
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(30);
  std::string text(kMaxBytes, '\0');
  std::size_t size = 0;
  absl::Status failure;
  while (failure.ok()) {
    int status = 0;
    const pid_t ended = waitpid(child, &status, WNOHANG);
    if (ended < 0) return absl::ErrnoToStatus(errno, "cannot wait for it");
    const ssize_t count = read(output.get(), text.data() + size, kMaxBytes - size);
    if (count > 0) size += static_cast<std::size_t>(count);
    if (ended == child && status == 0) return text.substr(0, size);
    if (ended == child) {
      return absl::UnknownError(WIFEXITED(status) ? fmt::format("it exited with {}", WEXITSTATUS(status))
                                                  : fmt::format("signal {} ended it", WTERMSIG(status)));
    }
    if (size == kMaxBytes) failure = absl::OutOfRangeError("it printed 64 KiB or more");
    if (std::chrono::steady_clock::now() > deadline)
      failure = absl::DeadlineExceededError("it did not end in 30 s");
    if (!http.Sleep(absl::Milliseconds(10))) failure = absl::CancelledError("cancelled");
  }
  // A command that has changed its user cannot be killed, and must not block the caller.
  const int options = kill(-child, SIGKILL) == 0 ? 0 : WNOHANG;
  while (waitpid(child, nullptr, options) < 0 && errno == EINTR) {
  }
  return failure;
}

// Returns what the shell command prints, bounded in time and size. Cancelling `http` ends it. Blocks; any
// thread.
absl::StatusOr<std::string> RunCredentialProcess(HttpClient& http, const std::string& command) {
  std::array<int, 2> ends = {};
  if (pipe2(ends.data(), O_CLOEXEC) != 0) return absl::ErrnoToStatus(errno, "pipe");
  const UniqueFd reader(ends[0]);
  const UniqueFd writer(ends[1]);
  if (fcntl(reader.get(), F_SETFL, O_NONBLOCK) != 0) return absl::ErrnoToStatus(errno, "fcntl");
  CAIRN_ASSIGN_OR_RETURN(const pid_t child, StartCredentialProcess(command, writer));
  return AwaitCredentialProcess(http, child, reader);
}

absl::StatusOr<std::string> ReadToken(const std::string& path) {
  const absl::StatusOr<std::string> bytes = ReadSettingsFile(path);
  if (!bytes.ok()) return absl::UnauthenticatedError(bytes.status().message());
  return std::string(TrimSpace(*bytes));
}

absl::StatusOr<AwsCredentials> FetchWithWebIdentity(HttpClient& http, const AwsConfig& config) {
  if (config.Setting("role_arn").empty())
    return absl::UnauthenticatedError("AWS_ROLE_ARN or role_arn is missing");
  CAIRN_ASSIGN_OR_RETURN(const std::string token,
                         ReadToken(config.Path(config.Setting("web_identity_token_file"))));
  CAIRN_ASSIGN_OR_RETURN(const std::string url, ServiceUrl(config, "sts", ConfiguredRegion(config)));
  const std::string session = config.Setting("role_session_name");
  const std::string form = CanonicalQuery({{"Action", "AssumeRoleWithWebIdentity"},
                                           {"RoleArn", config.Setting("role_arn")},
                                           {"RoleSessionName", session.empty() ? "cairn" : session},
                                           {"Version", "2011-06-15"},
                                           {"WebIdentityToken", token}});
  const HttpClientRequest request{
      .method = "POST", .url = url + "/", .body = form, .ca_file = config.Path(config.Setting("ca_bundle"))};
  CAIRN_ASSIGN_OR_RETURN(const HttpClientResponse response, http.Send(request));
  if (const auto error = ErrorIn(response, "AssumeRoleWithWebIdentityResponse"))
    return error->ToStatus(token);
  return ParseWebIdentityCredentials(response.body);
}

absl::StatusOr<AwsCredentials> FetchFromContainerAgent(HttpClient& http, const AwsConfig& config) {
  CAIRN_ASSIGN_OR_RETURN(const std::string url, ContainerCredentialsUrl(config));
  std::string token = config.Variable("AWS_CONTAINER_AUTHORIZATION_TOKEN");
  if (const std::string file = config.Variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"); !file.empty()) {
    CAIRN_ASSIGN_OR_RETURN(token, ReadToken(file));
  }
  HttpClientRequest request{
      .url = url, .ca_file = config.Path(config.Setting("ca_bundle")), .use_proxy = false};
  if (!token.empty()) request.headers["Authorization"] = token;
  CAIRN_ASSIGN_OR_RETURN(const HttpClientResponse response, http.Send(request));
  if (const auto error = ErrorIn(response, "")) return error->ToStatus(token);
  return ParseContainerCredentials(response.body);
}

// IMDSv2 only: no request but the first is sent without a session token.
absl::StatusOr<AwsCredentials> FetchFromInstanceProfile(HttpClient& http, const AwsConfig& config) {
  CAIRN_ASSIGN_OR_RETURN(const std::string url, InstanceMetadataUrl(config));
  HttpClientRequest request{.method = "PUT",
                            .url = url + "/latest/api/token",
                            .headers = {{"x-aws-ec2-metadata-token-ttl-seconds", "300"}},
                            .use_proxy = false,
                            .short_timeout = true};
  std::string token;
  const auto send = [&](std::string_view failure) -> absl::StatusOr<std::string> {
    const absl::StatusOr<HttpClientResponse> response = http.Send(request);
    if (!response.ok()) return Annotate(response.status(), failure);
    if (const auto error = ErrorIn(*response, "")) return Annotate(error->ToStatus(token), failure);
    const std::string_view body = TrimSpace(response->body);
    if (body.empty()) return Annotate(absl::UnavailableError("the response is empty"), failure);
    return std::string(body);
  };
  CAIRN_ASSIGN_OR_RETURN(token, send("no IMDSv2 token (a container needs a hop limit of 2)"));
  request.method = "GET";
  request.url = url + "/latest/meta-data/iam/security-credentials/";
  request.headers = {{"x-aws-ec2-metadata-token", token}};
  CAIRN_ASSIGN_OR_RETURN(const std::string role, send("cannot find the instance's role"));
  if (!IsAlphanumericOr(role, "+=,.@_-")) return absl::UnknownError("the response is not the name of a role");
  request.url += role;
  CAIRN_ASSIGN_OR_RETURN(const std::string document, send("cannot get the role's credentials"));
  return ParseContainerCredentials(document);
}

absl::StatusOr<AwsCredentials> FetchFromProcess(HttpClient& http, const AwsConfig& config) {
  const absl::StatusOr<std::string> output =
      RunCredentialProcess(http, ValueOf(config.profile, "credential_process"));
  if (output.ok()) return ParseContainerCredentials(*output);
  if (absl::IsCancelled(output.status())) return output.status();
  // Other codes, such as NotFound, would be taken for the state of an object.
  return absl::UnauthenticatedError(output.status().message());
}

// Returns nullopt if neither key is set.
std::optional<absl::StatusOr<AwsCredentials>> StaticKeys(const Strings& values, const char* id,
                                                         const char* secret, const char* token) {
  AwsCredentials found{
      .key_id = ValueOf(values, id), .secret = ValueOf(values, secret), .token = ValueOf(values, token)};
  if (found.key_id.empty() && found.secret.empty()) return std::nullopt;
  if (found.key_id.empty() || found.secret.empty())
    return absl::UnauthenticatedError(
        fmt::format("incomplete AWS credentials: {} is missing", found.key_id.empty() ? id : secret));
  return found;
}

// Falling through to a later source would act as another identity than the profile's.
absl::Status RejectSources(const AwsConfig& config, std::initializer_list<const char*> settings) {
  for (const char* setting : settings) {
    if (ValueOf(config.profile, setting).empty()) continue;
    return absl::UnimplementedError(fmt::format(
        "the AWS profile '{0}' gets its credentials through {1}, which is not supported; use another profile "
        "with `credential_process = aws configure export-credentials --profile {0}`",
        config.profile_name, setting));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<AwsCredentials> CredentialChain::Get(const AwsConfig& config) {
  absl::StatusOr<AwsCredentials> found = Find(config);
  if (found.ok() && HasControlCharacter(found->key_id))
    return absl::UnauthenticatedError("the AWS access key ID has a line break or control character");
  return found;
}

absl::StatusOr<AwsCredentials> CredentialChain::Find(const AwsConfig& config) {
  if (auto keys =
          StaticKeys(config.environment, "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"))
    return *keys;
  CAIRN_RETURN_IF_ERROR(RejectSources(config, {"source_profile", "credential_source"}));
  if (!config.Setting("web_identity_token_file").empty())
    return Cached(FetchWithWebIdentity, config, "web identity");
  CAIRN_RETURN_IF_ERROR(RejectSources(config, {"role_arn"}));
  if (auto keys =
          StaticKeys(config.profile, "aws_access_key_id", "aws_secret_access_key", "aws_session_token"))
    return *keys;
  CAIRN_RETURN_IF_ERROR(RejectSources(config, {"sso_session", "sso_start_url", "login_session"}));
  if (!ValueOf(config.profile, "credential_process").empty())
    return Cached(FetchFromProcess, config, "credential_process");
  CAIRN_ASSIGN_OR_RETURN(const std::string agent, ContainerCredentialsUrl(config));
  if (!agent.empty()) return Cached(FetchFromContainerAgent, config, "container credentials");
  CAIRN_ASSIGN_OR_RETURN(const std::string metadata, InstanceMetadataUrl(config));
  if (!metadata.empty()) return Cached(FetchFromInstanceProfile, config, "EC2 instance profile");
  return absl::UnauthenticatedError(
      fmt::format("no AWS credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or add keys to the "
                  "profile '{}' in {}; an EC2 instance profile needs AWS_EC2_METADATA_SERVICE_ENDPOINT, "
                  "without AWS_EC2_METADATA_DISABLED",
                  config.profile_name, config.files));
}

absl::StatusOr<AwsCredentials> CredentialChain::Cached(Fetch fetch, const AwsConfig& config,
                                                       std::string_view source) {
  const absl::MutexLock lock(&mu_);
  if (absl::Now() < refresh_) return fetched_;
  absl::StatusOr<AwsCredentials> fresh = fetch(http_, config);
  const absl::Time now = absl::Now();
  if (!fresh.ok() && now >= fetched_.expiry) return Annotate(fresh.status(), source);
  if (fresh.ok()) fetched_ = *std::move(fresh);
  refresh_ = now + std::min((fetched_.expiry - now) / 2, absl::Hours(1));
  return fetched_;
}

void CredentialChain::Invalidate() {
  const absl::MutexLock lock(&mu_);
  refresh_ = absl::InfinitePast();
}

}  // namespace cairn::kv::recovery::s3
