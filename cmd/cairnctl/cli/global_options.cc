#include "cmd/cairnctl/cli/global_options.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_replace.h>
#include <fmt/format.h>

#include "cmd/cairnctl/cli/exit_code.h"
#include "raft/base/status.h"

namespace cairn::ctl {

absl::StatusOr<kv::client::TlsCredentials> TlsFlags::Load() const {
  if (insecure_transport && options == kv::client::TlsOptions()) return kv::client::TlsCredentials();
  absl::StatusOr<kv::client::TlsCredentials> credentials = kv::client::LoadTls(options);
  if (!credentials.ok()) return BadArguments(std::string(MessageOf(credentials.status())));
  return credentials;
}

absl::Status CheckTlsPaths(const FlagSet& flags) {
  for (const FlagSet::Flag& flag : flags.flags()) {
    for (const char* name : {"cacert", "cert", "key", "dest-cacert", "dest-cert", "dest-key"}) {
      if (flag.name == name && flag.set && std::get<std::string*>(flag.target)->empty()) {
        return BadArguments(fmt::format("empty string is passed to --{} option", name));
      }
    }
  }
  return absl::OkStatus();
}

void GlobalOptions::AddTo(FlagSet& flags) {
  flags.Add("endpoints", &endpoints, "client endpoints, as host:port, separated by commas")
      .Add("context", &context, "the saved cluster to use; see `context add`")
      .Add("dial-timeout", &dial_timeout, "timeout for connecting")
      .Add("command-timeout", &command_timeout, "timeout of a command, except watch")
      .Add("keepalive-time", &keepalive_time, "send a keepalive ping after this idle time")
      .Add("keepalive-timeout", &keepalive_timeout,
           "close the connection if a ping gets no response in this time")
      .Add("write-out", &format, "the output format: simple, fields, json, jsonl, table, protobuf",
           {"simple", "fields", "json", "jsonl", "table", "protobuf"}, 'w')
      .Add("hex", &hex, "print keys and values as hexadecimal bytes")
      .Add("debug", &debug, "accepted as by etcdctl; changes nothing")
      .Add("insecure-transport", &tls.insecure_transport, "false: use TLS even without another TLS flag")
      .Add("insecure-skip-tls-verify", &tls.options.insecure_skip_verify,
           "use TLS, and accept any server certificate")
      .Add("cacert", &tls.options.ca_file,
           "PEM file of the CAs to verify servers with, instead of the system's")
      .Add("cert", &tls.options.cert_file, "PEM file of the client certificate")
      .Add("key", &tls.options.key_file, "PEM file of the client certificate's private key")
      .Add("user", &user, "name[:password] to log in with; prompts if there is no password")
      .Add("password", &password, "password to log in with; --user is then only the name")
      .Add("max-request-bytes", &max_request_bytes, "accepted as by etcdctl; the members set the limit")
      .Add("max-recv-bytes", &max_receive_bytes, "accepted as by etcdctl; responses of any size are read")
      .Add("discovery-srv", &discovery_srv,
           "find the endpoints in this domain's SRV records, instead of --endpoints", {}, 'd')
      .Add("discovery-srv-name", &discovery_srv_name, "appended to the SRV service names")
      .Add("insecure-discovery", &insecure_discovery,
           "false: use only discovered TLS endpoints whose certificates name the domain");
  if (program == kv::ProgramName::kEtcdctl)
    flags.Add("auth-jwt-token", &token, "token to send instead of logging in; overrides --user");
}

absl::Status SetFromEnvironment(FlagSet& flags, const Environment& environment) {
  for (const FlagSet::Flag& flag : flags.flags()) {
    const std::string variable = absl::StrReplaceAll(absl::AsciiStrToUpper(flag.name), {{"-", "_"}});
    for (const char* prefix : {"CAIRNCTL_", "ETCDCTL_"}) {
      // etcdctl has no contexts, so a variable of that name belongs to a wrapper script.
      if (prefix + variable == "ETCDCTL_CONTEXT") continue;
      const std::optional<std::string> value = environment(prefix + variable);
      // As in etcdctl, an empty variable counts as unset.
      if (!value.has_value() || value->empty()) continue;
      if (absl::Status status = flags.Set(flag.name, *value); !status.ok()) return status;
      break;
    }
  }
  return absl::OkStatus();
}

}  // namespace cairn::ctl
