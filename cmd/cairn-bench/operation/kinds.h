#pragma once

#include <grpcpp/channel.h>
#include <grpcpp/completion_queue.h>

#include <cstddef>
#include <memory>
#include <span>
#include <string_view>

#include "cmd/cairn-bench/load/load_login.h"
#include "cmd/cairn-bench/load/load_options.h"
#include "cmd/cairn-bench/load/workload.h"
#include "cmd/cairn-bench/operation/operation.h"

namespace cairn::bench {

class ControlPlane;

// The environment of one client's operation. The referenced objects outlive the operation.
struct Place {
  const LoadOptions& options;
  const std::shared_ptr<grpc::Channel>& channel;
  grpc::CompletionQueue& queue;
  Workload& workload;      // Shared between clients: use it only in Start().
  std::size_t client = 0;  // Index within its thread.
  int thread = 0;
  LoadLogin* login = nullptr;             // Null: the load has no user.
  ControlPlane* control_plane = nullptr;  // Kubernetes mix only.
};

std::unique_ptr<Operation> MakePut(const Place& place);
std::unique_ptr<Operation> MakePutPipeline(const Place& place);
std::unique_ptr<Operation> MakeGet(const Place& place);
std::unique_ptr<Operation> MakeRange(const Place& place);
std::unique_ptr<Operation> MakeTxn(const Place& place);
std::unique_ptr<Operation> MakeMixed(const Place& place);
std::unique_ptr<Operation> MakeWatch(const Place& place);
std::unique_ptr<Operation> MakeGrant(const Place& place);
std::unique_ptr<Operation> MakeKeepAlive(const Place& place);
std::unique_ptr<Operation> MakeKubernetes(const Place& place);

// An operation's subcommand and factory.
struct Kind {
  std::string_view name;
  std::string_view summary;
  std::unique_ptr<Operation> (*make)(const Place& place);
};

std::span<const Kind> Kinds();

// REQUIRES: the operation exists.
const Kind& KindOf(std::string_view name);

}  // namespace cairn::bench
