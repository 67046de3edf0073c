#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/status/status.h>
#include <absl/synchronization/mutex.h>

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "cmd/cairnctl/cli/exit_code.h"
#include "cmd/cairnctl/cli/flags.h"
#include "cmd/cairnctl/cli/global_options.h"
#include "cmd/cairnctl/cli/password.h"
#include "cmd/cairnctl/output/printer.h"
#include "kv/client/client.h"

namespace cairn::ctl {

// The flags of `get` and `watch` that say how keys are printed; see PrinterOptions.
struct KeyDisplay {
  bool value_only = false;
  bool keys_only = false;
  bool pretty = false;
  const SecondsByLease* seconds_left = nullptr;
};

// The options, output streams and client of one command. Out() and Err() are thread-safe, and concurrent
// calls do not interleave.
class CommandContext {
 public:
  // Returns the options with the cluster filled in. Called when the client is first prepared, so that a
  // broken context file does not affect commands without a cluster.
  using CompleteOptions = std::function<absl::StatusOr<GlobalOptions>(CommandContext&)>;

  explicit CommandContext(GlobalOptions options) : options_(std::move(options)) {}
  CommandContext(GlobalOptions options, FlagSet& flags, CompleteOptions complete)
      : options_(std::move(options)), flags_(&flags), complete_(std::move(complete)) {}

  const GlobalOptions& options() const { return options_; }
  // The global flags and the command's own. REQUIRES: the constructor got them.
  FlagSet& flags() const { return *flags_; }

  // Prevents reading a password from standard input, which carries data. Call it before Prepare().
  void ReserveStdin() { password_source_ = PasswordSource::kTerminal; }
  void NeverPrompt() { password_source_ = PasswordSource::kNone; }
  // Validates the options and creates the printer and the client. Contacts no member.
  absl::Status Prepare(const KeyDisplay& display = {});
  // Like Prepare(), for commands that need no printer.
  absl::Status PrepareClient();

  // REQUIRES: Prepare() returned OK.
  const Printer& printer() const { return *printer_; }
  kv::client::Client& client() { return *client_; }
  const kv::client::TlsCredentials& tls() const { return tls_; }  // For other endpoints of the same cluster.
  kv::client::CallOptions call_options() const;
  kv::client::ChannelOptions channel_options() const;  // Includes the login; use only for this cluster.
  // The options for a command's second cluster, with the login from its --dest-* flags.
  absl::StatusOr<kv::client::ChannelOptions> DestinationOptions(const UserPassword& flags) const;
  // Appended to that cluster's endpoint names, so that Report() suggests the --dest-* flags.
  static constexpr std::string_view kDestinationSuffix = " (the destination)";

  // Writes to standard output and flushes.
  absl::Status Write(std::string_view text) ABSL_LOCKS_EXCLUDED(mu_);
  // Like Write(), but reports a failure at once, for a command that goes on.
  absl::Status Out(std::string_view text) ABSL_LOCKS_EXCLUDED(mu_) { return Report(Write(text)); }
  // Writes to standard error. Escapes control characters other than line breaks and tabs.
  void Err(std::string_view text) ABSL_LOCKS_EXCLUDED(mu_);
  // Whether both output streams are a terminal, so that no script reads them.
  static bool OnTerminal();
  // Like Err(), but only on a terminal.
  void Hint(std::string_view text) {
    if (OnTerminal()) Err(text);
  }

  // Prints "Error: …", followed by the endpoint and advice if known. Returns ExitWith() the exit code of
  // `failure`. OK and a failure that is already reported pass through. A command calls this only if it has
  // more to print or to wait for; otherwise it returns the failure.
  absl::Status Report(const absl::Status& failure);

 private:
  // Applies --discovery-srv to the endpoints and TLS options.
  absl::Status DiscoverEndpoints();

  GlobalOptions options_;
  FlagSet* flags_ = nullptr;
  CompleteOptions complete_;  // Null once it has run.
  absl::Mutex mu_;            // Serializes output.
  std::unique_ptr<Printer> printer_;
  kv::client::TlsCredentials tls_;
  PasswordSource password_source_ = PasswordSource::kStdin;
  UserPassword credentials_;
  std::unique_ptr<kv::client::Client> client_;
};

// Rejects the options that contradict --pretty.
absl::Status CheckPrettyAllowed(const GlobalOptions& options);

// Returns advice for one of etcd's error messages, or an empty string.
std::string AdviceForRejection(std::string_view message);

// Collects short pieces for standard output, to save a system call for each. The owner calls Flush() last.
class BufferedOutput {
 public:
  explicit BufferedOutput(CommandContext& context) : context_(context) {}

  void Append(std::string_view text) { buffer_ += text; }
  // Appends, and flushes a full buffer.
  absl::Status Write(std::string_view text) {
    Append(text);
    return buffer_.size() < kBufferBytes ? absl::OkStatus() : Flush();
  }
  absl::Status Flush() {
    absl::Status status = context_.Write(buffer_);
    buffer_.clear();
    return status;
  }

 private:
  static constexpr std::size_t kBufferBytes = 16 << 10;

  CommandContext& context_;
  std::string buffer_;
};

}  // namespace cairn::ctl
