#include <filesystem>
#include <optional>

#include "kv/auth/jwt_signer.h"
#include "kv/auth/password.h"
#include "kv/membership/join_credentials.h"
#include "kv/node/preflight/preflight.h"
#include "kv/node/preflight/writable_path.h"
#include "kv/recovery/objects/object_key.h"
#include "kv/tls/credentials.h"
#include "raft/base/status.h"

namespace cairn::kv::node {
namespace {

bool IsPipe(const std::string& path) {
  std::error_code error;
  return std::filesystem::is_other(path, error);
}

absl::Status CheckTlsFiles(std::optional<tls::Policy> policy) {
  if (!policy) return absl::OkStatus();
  if (policy->self_signed) policy->certificate_file = policy->key_file = "";  // The start writes them.
  CAIRN_ASSIGN_OR_RETURN(const tls::FileContents contents, tls::ReadPolicyFiles(*policy));
  return tls::Credentials::Parse(*policy, contents).status();
}

absl::Status CheckLogOutput(const std::string& output) {
  if (output == "stderr" || output == "stdout" || output == kJournalOutput || IsPipe(output))
    return absl::OkStatus();
  if (std::error_code error; std::filesystem::exists(output, error)) return CheckWritableFile(output);
  return CheckWritableDirectory(std::filesystem::path(output).parent_path());
}

}  // namespace

absl::Status CheckNamedFiles(const Settings& settings) {
  CAIRN_RETURN_IF_ERROR(Annotate(CheckTlsFiles(settings.client_tls), "TLS of the client port"));
  CAIRN_RETURN_IF_ERROR(Annotate(CheckTlsFiles(settings.peer_tls), "TLS of the peer port"));
  const std::optional<JwtOptions>& jwt = settings.auth.jwt;
  if (jwt && !IsPipe(jwt->private_key_file) && !IsPipe(jwt->public_key_file))
    CAIRN_RETURN_IF_ERROR(Annotate(auth::JwtSigner::Open(*jwt).status(), "--auth-token"));
  if (const std::string& audit = settings.auth.audit_log_file; !audit.empty() && !IsPipe(audit))
    CAIRN_RETURN_IF_ERROR(Annotate(CheckWritableFile(audit), "--audit-log"));
  if (settings.archive && !settings.archive->key_file.empty() && !IsPipe(settings.archive->key_file))
    CAIRN_RETURN_IF_ERROR(
        Annotate(recovery::ReadObjectKey(settings.archive->key_file).status(), "--archive-key-file"));
  for (const std::string& output : settings.log.outputs)
    CAIRN_RETURN_IF_ERROR(Annotate(CheckLogOutput(output), "--log-outputs"));
  const bool enables_auth = !settings.root_password_file.empty();
  if (enables_auth) CAIRN_RETURN_IF_ERROR(auth::ReadRootPassword(settings.root_password_file).status());
  return JoinCredentials(settings).CheckUsable(enables_auth && settings.self_managed);
}

}  // namespace cairn::kv::node
