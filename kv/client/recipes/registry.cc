#include "kv/client/recipes/registry.h"

#include <absl/memory/memory.h>

#include "raft/base/status.h"

namespace cairn::kv::client::recipes {
namespace {

absl::StatusOr<std::string> ServicePrefix(const std::string& service) {
  if (service.empty()) return absl::InvalidArgumentError("the service name is empty");
  return service + "/";
}

}  // namespace

absl::StatusOr<std::unique_ptr<Registration>> Registry::Register(const std::string& service,
                                                                 const Instance& instance,
                                                                 const SessionOptions& options) {
  CAIRN_ASSIGN_OR_RETURN(const std::string prefix, ServicePrefix(service));
  CAIRN_ASSIGN_OR_RETURN(std::string value, EncodeInstance(instance));
  const std::string& id = instance.id.empty() ? instance.address : instance.id;
  auto registration = absl::WrapUnique(new Registration(client_, prefix + id, std::move(value), options));
  CAIRN_RETURN_IF_ERROR(registration->Start());
  return registration;
}

absl::StatusOr<Instances> Registry::LookupHealthy(const std::string& service, const CallOptions& call) {
  CAIRN_ASSIGN_OR_RETURN(const std::string prefix, ServicePrefix(service));
  CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse found, client_.kv().List(prefix, PrefixEnd(prefix), call));
  Instances instances;
  for (const mvccpb::KeyValue& kv : found.kvs()) {
    if (!kv.key().starts_with(prefix)) continue;
    if (auto instance = DecodeInstance(kv.key().substr(prefix.size()), kv.value()))
      instances.push_back(*std::move(instance));
  }
  return instances;
}

absl::StatusOr<std::unique_ptr<ServiceView>> Registry::Watch(const std::string& service,
                                                             ViewOptions options) {
  CAIRN_ASSIGN_OR_RETURN(std::string prefix, ServicePrefix(service));
  if (options.resync_interval.count() <= 0)
    return absl::InvalidArgumentError("resync_interval must be positive");
  auto view = absl::WrapUnique(new ServiceView(std::move(prefix), std::move(options)));
  CAIRN_RETURN_IF_ERROR(view->Start(client_));
  return view;
}

}  // namespace cairn::kv::client::recipes
