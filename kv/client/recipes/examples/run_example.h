#pragma once

#include <iostream>

#include "kv/client/client.h"

// Runs `example` against the endpoints in the first argument, or those of `./dev up`. Returns the exit code.
inline int RunExample(int argc, char** argv, absl::Status (*example)(cairn::kv::client::Client&)) {
  const auto endpoints = cairn::kv::client::ParseEndpoints(
      argc > 1 ? argv[1] : "127.0.0.1:2379,127.0.0.1:22379,127.0.0.1:32379");
  absl::Status status = endpoints.status();
  if (status.ok()) {
    cairn::kv::client::Client client(*endpoints);
    status = example(client);
  }
  if (!status.ok()) std::cerr << status << '\n';
  return status.ok() ? 0 : 1;
}
