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
  void AddFlags(FlagSet& /*flags*/) override {}
  int Run(Session& session, const FlagSet::Parsed& parsed) final {
    const Arguments& arguments = parsed.arguments;
    if (arguments.size() < arity_.min || arguments.size() > arity_.max)
      return session.Fail(BadArguments(arity_.error));
    if (absl::Status status = ReadInput(arguments); !status.ok()) return session.Fail(status);
    if (absl::Status status = session.Prepare(); !status.ok()) return session.Fail(status);
    session_ = &session;
    const absl::StatusOr<std::string> text = Execute(arguments);
    return text.ok() ? session.Out(*text) : session.Fail(text.status());
  }

 protected:
  // Runs before the login's password is read.
  virtual absl::Status ReadInput(const Arguments& /*arguments*/) { return absl::OkStatus(); }
  // Returns the output. The three helpers below are valid only during this call.
  virtual absl::StatusOr<std::string> Execute(const Arguments& arguments) = 0;

  kv::client::Auth& auth() const { return session_->client().auth(); }
  kv::client::CallOptions call() const { return session_->call_options(); }
  template <typename Response>
  std::string Format(std::string_view simple, const Response& response) const {
    return session_->printer().Auth(simple, response.header(), response);
  }

 private:
  const Usage usage_;
  const Arity arity_;
  Session* session_ = nullptr;
};

}  // namespace cairn::ctl
