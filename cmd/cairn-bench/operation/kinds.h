#pragma once

#include <grpcpp/channel.h>
#include <grpcpp/completion_queue.h>

#include <cstddef>
#include <memory>
#include <span>
#include <string_view>

#include "cmd/cairn-bench/load/connections.h"
#include "cmd/cairn-bench/load/load_options.h"
#include "cmd/cairn-bench/load/workload.h"
#include "cmd/cairn-bench/operation/operation.h"

namespace cairn::bench {

class ControlPlane;

// The environment of one client's operation. The referenced objects outlive the operation.
struct OperationEnv {
  const LoadOptions& options;
  const std::shared_ptr<grpc::Channel>& channel;
  grpc::CompletionQueue& queue;
  WorkloadGenerator& workload;  // Shared between clients: use it only in Start().
  std::size_t client = 0;       // Index within its thread.
  int thread = 0;
  LoadLogin* login = nullptr;             // Null: the load has no user.
  ControlPlane* control_plane = nullptr;  // Kubernetes mix only.
};

std::unique_ptr<LoadOperation> MakePut(const OperationEnv& env);
std::unique_ptr<LoadOperation> MakePutPipeline(const OperationEnv& env);
std::unique_ptr<LoadOperation> MakeGet(const OperationEnv& env);
std::unique_ptr<LoadOperation> MakeRange(const OperationEnv& env);
std::unique_ptr<LoadOperation> MakeTxn(const OperationEnv& env);
std::unique_ptr<LoadOperation> MakeMixed(const OperationEnv& env);
std::unique_ptr<LoadOperation> MakeWatch(const OperationEnv& env);
std::unique_ptr<LoadOperation> MakeGrant(const OperationEnv& env);
std::unique_ptr<LoadOperation> MakeKeepAlive(const OperationEnv& env);
std::unique_ptr<LoadOperation> MakeKubernetes(const OperationEnv& env);

// An operation's subcommand and factory.
struct OperationKind {
  std::string_view name;
  std::string_view summary;
  std::unique_ptr<LoadOperation> (*make)(const OperationEnv& env);
};

std::span<const OperationKind> OperationKinds();

// REQUIRES: the operation exists.
const OperationKind& FindOperationKind(std::string_view name);

}  // namespace cairn::bench
