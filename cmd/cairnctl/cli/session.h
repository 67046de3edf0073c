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

// One run of the program: its options, its output, its client. Out() and Err() are safe to use from many
// threads and write what they are given in one piece.
class Session {
 public:
  explicit Session(GlobalOptions options) : options_(std::move(options)) {}

  const GlobalOptions& options() const { return options_; }

  // Standard input carries data, so no password is read from it. To be called before Prepare().
  void ReserveStdin() { password_source_ = PasswordSource::kTerminal; }
  // Checks options, format and endpoints; before anything is sent.
  absl::Status Prepare(bool value_only = false);
  // For commands that show nothing of the above.
  absl::Status PrepareClient();

  // REQUIRES: Prepare() returned OK.
  const Printer& printer() const { return *printer_; }
  kv::client::Client& client() { return *client_; }
  const kv::client::TlsCredentials& tls() const { return tls_; }  // For other endpoints of the same cluster.
  kv::client::CallOptions call_options() const;
  kv::client::ChannelOptions channel_options() const;  // With the login, so for this cluster only.
  // For the second cluster of a command, with the login from its --dest-* flags.
  absl::StatusOr<kv::client::ChannelOptions> DestinationOptions(const Credentials& flags) const;
  // Ends the names of that cluster's endpoints, so that Fail() knows whose flags to advise.
  static constexpr std::string_view kDestinationSuffix = " (the destination)";

  // kSuccess once the system has taken all of it; else says on standard error why not.
  [[nodiscard]] ExitCode Out(std::string_view text) ABSL_LOCKS_EXCLUDED(mu_);
  // Control characters are escaped, but for line breaks and tabs.
  void Err(std::string_view text) ABSL_LOCKS_EXCLUDED(mu_);

  // Prints "Error: …", and below it what else the status knows: the endpoint and what to try. Returns the
  // exit code.
  ExitCode Fail(const absl::Status& failure);

 private:
  const GlobalOptions options_;
  absl::Mutex mu_;  // Keeps the pieces of output apart.
  std::unique_ptr<Printer> printer_;
  kv::client::TlsCredentials tls_;
  PasswordSource password_source_ = PasswordSource::kStdin;
  Credentials credentials_;
  std::unique_ptr<kv::client::Client> client_;
};

// What a person may do about a refusal that the server put in etcd's words; may be empty.
std::string AdviceForRefusal(std::string_view message);

}  // namespace cairn::ctl
