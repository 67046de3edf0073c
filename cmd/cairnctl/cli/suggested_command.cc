#include "cmd/cairnctl/cli/suggested_command.h"

#include <fmt/format.h>

#include <filesystem>
#include <map>
#include <string>
#include <system_error>
#include <vector>

#include "kv/config/environment.h"
#include "kv/model/text.h"
#include "raft/base/join_text.h"

namespace cairn::ctl {
namespace {

std::map<std::string, std::string> IdentityFlags(const GlobalOptions& options) {
  const kv::client::TlsOptions& tls = options.tls.options;
  return {{"cacert", tls.ca_file},
          {"cert", tls.cert_file},
          {"key", tls.key_file},
          {"user", options.user.substr(0, options.user.find(':'))},
          {"insecure-transport", fmt::to_string(options.tls.insecure_transport)},
          {"insecure-skip-tls-verify", fmt::to_string(tls.insecure_skip_verify)}};
}

}  // namespace

kv::diagnosis::ConnectionFlags ConnectionFlagsOf(const GlobalOptions& options) {
  // What variables give is left out: --user would replace one that also has the password.
  GlobalOptions exported;
  FlagSet flags;
  exported.AddTo(flags);
  SetFromEnvironment(flags, kv::Getenv).IgnoreError();  // It has succeeded for this command.
  const std::map<std::string, std::string> from_variables = IdentityFlags(exported);
  std::vector<std::string> others;
  for (const auto& [name, value] : IdentityFlags(options)) {
    if (!value.empty() && value != from_variables.at(name))
      others.push_back(fmt::format("--{}={}", name, kv::ShellWord(value)));
  }
  kv::diagnosis::ConnectionFlags given{.endpoints = options.endpoints, .others = JoinText(others, " ")};
  const std::filesystem::path ca_file = options.tls.options.ca_file;
  std::error_code error;
  const std::filesystem::path directory = std::filesystem::absolute(ca_file, error).parent_path();
  if (!ca_file.empty() && std::filesystem::exists(directory / "ca.key", error))
    given.signing_directory = directory.string();
  return given;
}

}  // namespace cairn::ctl
