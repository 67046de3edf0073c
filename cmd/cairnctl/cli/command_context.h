#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/status/status.h>
#include <absl/synchronization/mutex.h>

#include <memory>
#include <string_view>

#include "cmd/cairnctl/cli/exit_code.h"
#include "cmd/cairnctl/cli/global_options.h"
#include "cmd/cairnctl/cli/password.h"
#include "cmd/cairnctl/output/printer.h"
#include "kv/client/client.h"

namespace cairn::ctl {

// The options, output streams and client of one command. Out() and Err() are thread-safe, and concurrent
// calls do not interleave.
class CommandContext {
 public:
  explicit CommandContext(GlobalOptions options) : options_(std::move(options)) {}

  const GlobalOptions& options() const { return options_; }

  // Prevents reading a password from standard input, which carries data. Call it before Prepare().
  void ReserveStdin() { password_source_ = PasswordSource::kTerminal; }
  // Validates the options and creates the printer and the client. Contacts no member.
  absl::Status Prepare(bool value_only = false);
  // Like Prepare(), for commands that need no printer.
  absl::Status PrepareClient();

  // REQUIRES: Prepare() returned OK.
  const Printer& printer() const { return *printer_; }
  kv::client::Client& client() { return *client_; }
  const kv::client::TlsCredentials& tls() const { return tls_; }  // For other endpoints of the same cluster.
  kv::client::CallOptions call_options() const;
  kv::client::ChannelOptions channel_options() const;  // Includes the login; use only for this cluster.
  // The options for a command's second cluster, with the login from its --dest-* flags.
  absl::StatusOr<kv::client::ChannelOptions> DestinationOptions(const Credentials& flags) const;
  // Appended to that cluster's endpoint names, so that Fail() suggests the --dest-* flags.
  static constexpr std::string_view kDestinationSuffix = " (the destination)";

  // Writes to standard output and flushes. Reports a failure on standard error.
  [[nodiscard]] ExitCode Out(std::string_view text) ABSL_LOCKS_EXCLUDED(mu_);
  // Writes to standard error. Escapes control characters other than line breaks and tabs.
  void Err(std::string_view text) ABSL_LOCKS_EXCLUDED(mu_);

  // Prints "Error: …", followed by the endpoint and advice if known. Returns the exit code.
  ExitCode Fail(const absl::Status& failure);

 private:
  // Applies --discovery-srv to the endpoints and TLS options.
  absl::Status DiscoverEndpoints();

  GlobalOptions options_;
  absl::Mutex mu_;  // Serializes output.
  std::unique_ptr<Printer> printer_;
  kv::client::TlsCredentials tls_;
  PasswordSource password_source_ = PasswordSource::kStdin;
  Credentials credentials_;
  std::unique_ptr<kv::client::Client> client_;
};

// Returns advice for one of etcd's error messages, or an empty string.
std::string AdviceForRejection(std::string_view message);

}  // namespace cairn::ctl
