#pragma once

#include <cstdlib>
#include <iostream>
#include <map>
#include <string>
#include <vector>

#include "kv/client/client.h"
#include "raft/base/status.h"

// The endpoints, TLS files and login, by the names of cairnctl's flags.
using Flags = std::map<std::string, std::string>;

// Reads the flags, and cairnctl's environment variables for those that are missing.
inline absl::StatusOr<Flags> ParseFlags(const std::vector<std::string>& arguments) {
  Flags flags = {{"endpoints", "127.0.0.1:2379,127.0.0.1:22379,127.0.0.1:32379"},
                 {"cacert", ""},
                 {"cert", ""},
                 {"key", ""},
                 {"user", ""},
                 {"password", ""}};
  for (auto& [name, value] : flags) {
    std::string variable = "CAIRNCTL_";
    for (const char letter : name) variable += static_cast<char>(letter - 'a' + 'A');
    const char* const text =
        std::getenv(variable.c_str());  // NOLINT(concurrency-mt-unsafe): no thread runs yet.
    if (text != nullptr && *text != '\0') value = text;
  }
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    const std::string& argument = arguments[i];
    if (!argument.starts_with('-')) {
      flags["endpoints"] = argument;
      continue;
    }
    const std::size_t equals = argument.find('=');
    const auto flag =
        argument.starts_with("--") ? flags.find(argument.substr(0, equals).substr(2)) : flags.end();
    if (flag == flags.end() || (equals == std::string::npos && i + 1 == arguments.size())) {
      return absl::InvalidArgumentError(
          "the arguments are [ENDPOINTS] [--cacert FILE] [--cert FILE --key FILE] [--user NAME[:PASSWORD]] "
          "[--password PASSWORD]");
    }
    flag->second = equals == std::string::npos ? arguments[++i] : argument.substr(equals + 1);
  }
  return flags;
}

using Example = absl::Status (*)(cairn::kv::client::Client&);

inline absl::Status ConnectAndRun(const std::vector<std::string>& arguments, Example example) {
  namespace client = cairn::kv::client;
  CAIRN_ASSIGN_OR_RETURN(Flags flags, ParseFlags(arguments));
  const client::TlsOptions files{
      .ca_file = flags["cacert"], .cert_file = flags["cert"], .key_file = flags["key"]};
  client::TlsCredentials tls;
  if (files != client::TlsOptions()) {
    CAIRN_ASSIGN_OR_RETURN(tls, client::LoadTls(files));
  }
  CAIRN_ASSIGN_OR_RETURN(const auto endpoints, client::ParseEndpoints(flags["endpoints"], tls));
  client::ChannelOptions options{.user = flags["user"], .password = flags["password"]};
  if (const std::size_t colon = options.user.find(':');
      colon != std::string::npos && options.password.empty()) {
    options.password = options.user.substr(colon + 1);
    options.user.resize(colon);
  }
  client::Client cluster(endpoints, options);
  return example(cluster);
}

// Runs `example` against the cluster that the arguments name, or that of `./dev up`. Returns the exit code.
inline int RunExample(int argc, char** argv, Example example) {
  const absl::Status status = ConnectAndRun({argv + 1, argv + argc}, example);
  if (!status.ok()) std::cerr << status << '\n';
  return status.ok() ? 0 : 1;
}
