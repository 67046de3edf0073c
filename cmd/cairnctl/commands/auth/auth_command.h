#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cmd/cairnctl/cli/command.h"
#include "raft/base/status.h"

namespace cairn::ctl {

// Base class of the `auth`, `user` and `role` commands: checks arguments, calls, and prints the response.
class AuthCommand : public Command {
 public:
  using Arguments = std::vector<std::string>;
  struct Arity {
    std::size_t min = 0;
    std::size_t max = 0;
    const char* error = "";
  };

  AuthCommand(const Usage& usage, const Arity& arity) : usage_(usage), arity_(arity) {}

  const Usage& usage() const final { return usage_; }
  int Run(CommandContext& context, const FlagSet::Parsed& parsed) final {
    const Arguments& arguments = parsed.arguments;
    if (arguments.size() < arity_.min || arguments.size() > arity_.max)
      return context.Fail(BadArguments(arity_.error));
    if (absl::Status status = ReadInput(arguments); !status.ok()) return context.Fail(status);
    if (absl::Status status = context.Prepare(); !status.ok()) return context.Fail(status);
    context_ = &context;
    const absl::StatusOr<std::string> text = Execute(arguments);
    return text.ok() ? context.Out(*text) : context.Fail(text.status());
  }

 protected:
  // Runs before the login's password is read.
  virtual absl::Status ReadInput(const Arguments& /*arguments*/) { return absl::OkStatus(); }
  // Returns the output. The three helpers below are valid only during this call.
  virtual absl::StatusOr<std::string> Execute(const Arguments& arguments) = 0;

  kv::client::Auth& auth() const { return context_->client().auth(); }
  kv::client::CallOptions call() const { return context_->call_options(); }
  template <typename Response>
  std::string Format(std::string_view simple, const Response& response) const {
    return context_->printer().Auth(simple, response.header(), response);
  }

 private:
  const Usage usage_;
  const Arity arity_;
  CommandContext* context_ = nullptr;
};

}  // namespace cairn::ctl
