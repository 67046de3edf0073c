#include "kv/recovery/objects/s3/aws_credentials.h"

#include <absl/time/clock.h>
#include <fmt/format.h>

#include <algorithm>

#include "kv/config/settings_text.h"
#include "kv/recovery/objects/s3/aws_endpoint.h"
#include "kv/recovery/objects/s3/aws_responses.h"
#include "kv/recovery/objects/s3/credential_process.h"

namespace cairn::kv::recovery::s3 {
namespace {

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
