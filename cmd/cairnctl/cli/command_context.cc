#include "cmd/cairnctl/cli/command_context.h"

#include <absl/strings/str_replace.h>
#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>

#include "cmd/cairnctl/cli/suggested_command.h"
#include "cmd/cairnctl/output/go_text.h"
#include "kv/client/connect_diagnosis.h"
#include "kv/config/srv_records.h"
#include "raft/base/errno_text.h"
#include "raft/base/join_text.h"
#include "raft/base/status.h"

namespace cairn::ctl {

absl::Status CommandContext::Prepare(const KeyDisplay& display) {
  if (display.pretty) CAIRN_RETURN_IF_ERROR(CheckPrettyAllowed(options_));
  if (display.value_only && options_.format != "simple") {
    return BadArguments("print-value-only is only for `--write-out=simple`");
  }
  printer_ = MakePrinter({.format = options_.format,
                          .hex = options_.hex,
                          .value_only = display.value_only,
                          .keys_only = display.keys_only,
                          .pretty = display.pretty,
                          .seconds_left = display.seconds_left,
                          .dialect = options_.has_etcd_name() ? Dialect::kEtcd36 : Dialect::kCairn});
  if (printer_ == nullptr) return BadFeature("unsupported output format");
  return PrepareClient();
}

absl::Status CommandContext::DiscoverEndpoints() {
  if (options_.discovery_srv.empty()) return absl::OkStatus();
  if (options_.discovery_srv.find_first_not_of("0123456789") == std::string::npos)
    return BadArguments("-d is short for --discovery-srv, which takes a domain; du takes --depth");
  CAIRN_ASSIGN_OR_RETURN(
      const std::vector<kv::Url> urls,
      kv::LookUpSrvUrls("etcd-client", options_.discovery_srv_name, options_.discovery_srv));
  std::vector<std::string> usable;
  for (const kv::Url& url : urls) {
    if (url.tls || options_.insecure_discovery) {
      usable.push_back(url.text);
    } else {
      Err(fmt::format("Warning: skipping {}, because --insecure-discovery is false\n", url.text));
    }
  }
  // As in etcdctl, --endpoints applies if none is left. The default endpoint may be another cluster's.
  if (usable.empty() && (flags_ == nullptr || !flags_->IsSet("endpoints")))
    return absl::NotFoundError(fmt::format("{} has no usable SRV record", options_.discovery_srv));
  if (!usable.empty()) options_.endpoints = JoinText(usable, ",");
  // A forged record could name any host that has a valid certificate.
  if (!options_.insecure_discovery) options_.tls.options.server_name = options_.discovery_srv;
  return absl::OkStatus();
}

absl::Status CommandContext::PrepareClient() {
  if (MakePrinter({.format = options_.format}) == nullptr) return BadFeature("unsupported output format");
  if (const CompleteOptions complete = std::exchange(complete_, nullptr)) {
    CAIRN_ASSIGN_OR_RETURN(options_, complete(*this));
  }
  CAIRN_RETURN_IF_ERROR(DiscoverEndpoints());
  CAIRN_ASSIGN_OR_RETURN(tls_, options_.tls.Load());
  absl::StatusOr<std::vector<kv::client::Endpoint>> endpoints =
      kv::client::ParseEndpoints(options_.endpoints, tls_);
  if (!endpoints.ok()) return BadArguments(std::string(MessageOf(endpoints.status())));
  if (options_.token.empty()) {
    CAIRN_ASSIGN_OR_RETURN(credentials_,
                           ResolveCredentials({options_.user, options_.password}, password_source_));
  }
  client_ = std::make_unique<kv::client::Client>(*std::move(endpoints), channel_options());
  return absl::OkStatus();
}

kv::client::CallOptions CommandContext::call_options() const {
  kv::client::CallOptions options;
  options.timeout = options_.command_timeout;
  options.dial_timeout = options_.dial_timeout;
  // The default is etcdctl's, which needs only one commit. A timeout that the user gave bounds both.
  options.timeout_includes_session = flags_ != nullptr && flags_->IsSet("command-timeout");
  return options;
}

kv::client::ChannelOptions CommandContext::channel_options() const {
  return {.dial_timeout = options_.dial_timeout,
          .keepalive_time = options_.keepalive_time,
          .keepalive_timeout = options_.keepalive_timeout,
          .user = credentials_.user,
          .password = credentials_.password,
          .token = options_.token};
}

absl::StatusOr<kv::client::ChannelOptions> CommandContext::DestinationOptions(
    const UserPassword& flags) const {
  CAIRN_ASSIGN_OR_RETURN(const UserPassword credentials,
                         ResolveCredentials(flags, password_source_, "Password for the destination: "));
  kv::client::ChannelOptions options = channel_options();
  options.user = credentials.user;
  options.password = credentials.password;
  options.token.clear();
  return options;
}

absl::Status CommandContext::Write(std::string_view text) {
  const absl::MutexLock lock(&mu_);
  if (std::fwrite(text.data(), 1, text.size(), stdout) == text.size() && std::fflush(stdout) == 0)
    return absl::OkStatus();
  return absl::UnavailableError(fmt::format("cannot write to standard output: {}", ErrnoText(errno)));
}

bool CommandContext::OnTerminal() { return isatty(STDOUT_FILENO) != 0 && isatty(STDERR_FILENO) != 0; }

void CommandContext::Err(std::string_view text) {
  const std::string printable = PrintableLines(text);
  const absl::MutexLock lock(&mu_);
  std::fwrite(printable.data(), 1, printable.size(), stderr);
}

absl::Status CommandContext::Report(const absl::Status& failure) {
  if (failure.ok() || IsReported(failure)) return failure;
  const absl::Status status =
      client_ != nullptr ? kv::client::WithTlsCause(client_->endpoints(), failure) : failure;
  // Continuation lines are indented, so that a line break in a name cannot fake another message.
  std::string text = fmt::format("Error: {}\n", absl::StrReplaceAll(status.message(), {{"\n", "\n    "}}));
  const std::string endpoint = kv::client::EndpointOf(status);
  std::string advice = kv::client::AdviceOf(status);
  const bool at_destination = endpoint.ends_with(kDestinationSuffix);
  if (advice.empty()) {
    const auto flags =
        client_ == nullptr || at_destination ? kv::diagnosis::ConnectionFlags() : ConnectionFlagsOf(options_);
    advice =
        absl::StrReplaceAll(AdviceForRejection(MessageOf(status)), {{"`cairnctl ", "`" + flags.Ctl("")}});
  }
  if (at_destination) {
    advice = absl::StrReplaceAll(advice, {{"--user", "--dest-user"},
                                          {"--password", "--dest-password"},
                                          {"--cacert", "--dest-cacert"},
                                          {"--cert", "--dest-cert"},
                                          {"--key", "--dest-key"},
                                          {"--insecure-transport", "--dest-insecure-transport"}});
  }
  if (!endpoint.empty()) {
    text += fmt::format("  endpoint: {}", Printable(endpoint));
    if (!at_destination && client_ != nullptr && client_->endpoints().size() > 1) {
      text += fmt::format(" (of {})", Printable(client_->endpoints().Names()));
    }
    text += '\n';
  }
  if (!advice.empty()) text += fmt::format("  try: {}\n", advice);
  Err(text);
  return ExitWith(ExitCodeOf(status));
}

absl::Status CheckPrettyAllowed(const GlobalOptions& options) {
  if (options.format == "simple" && !options.hex) return absl::OkStatus();
  return BadArguments("--pretty is only for `--write-out=simple`, without --hex");
}

std::string AdviceForRejection(std::string_view message) {
  struct Entry {
    std::string_view part;
    const char* advice;
  };
  constexpr Entry kEntries[] = {
      {"required revision has been compacted", "leave out --rev for the present, or give a later one"},
      {"required revision is a future revision", "leave out --rev for the present, or give an earlier one"},
      {"the cluster was empty", "give a later moment, or revision 1 for the state without any key"},
      {"the cluster keeps revisions", "give a moment in that span; --archive URL reads beyond compaction"},
      {"key is not provided", "give a key that is not empty; `get \"\" --prefix` reads all keys"},
      {"user name is empty", "name a user; with authentication enabled, log in with --user"},
      {"authentication failed", "check the name and password given with --user or --password"},
      {"etcdserver: permission denied", "see the user's permissions with `cairnctl user get NAME --detail`"},
      {"root user does not exist", "create it with `cairnctl user add root`"},
      {"key not found", "--ignore-value and --ignore-lease need a key that exists: put it first"},
      {"requested lease not found", "grant a lease first and give its id in hexadecimal"},
      {"lease already exists", "leave out --id, or choose another one"},
      {"too large lease TTL", "a TTL may have 9000000000 seconds at most"},
      {"duplicate key given in txn request", "a transaction may put or delete a key once per branch"},
      {"too many operations in txn request", "split the transaction; 128 operations are the usual limit"},
      {"request is too large", "a value may have about 1.5 MiB: store it in parts"},
      {"a deletion takes disk space", ""},  // The error has its own advice.
      {"database space exceeded",
       "delete and compact, then disarm the alarm; without an alarm, see `cairnctl quota list` and `cairnctl "
       "doctor`"},
      {"election: not leader", "campaign again: another candidate leads, or the lease has expired"},
      {"bad leader transferee", "name a voting member: see `cairnctl member list`"},
      {"not leader", "name the leader's endpoint: see `cairnctl endpoint status --cluster`"},
  };
  if (message == "EOF") return "end each of the transaction's three parts with an empty line";
  for (const Entry& entry : kEntries) {
    if (message.contains(entry.part)) return entry.advice;
  }
  return "";
}

}  // namespace cairn::ctl
