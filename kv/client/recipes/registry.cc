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
  CAIRN_ASSIGN_OR_RETURN(std::string prefix, ServicePrefix(service));
  ServiceView view(client_, std::move(prefix), {.call = call});
  CAIRN_RETURN_IF_ERROR(view.Resync());
  return *view.instances();
}

absl::StatusOr<std::unique_ptr<ServiceView>> Registry::Watch(const std::string& service,
                                                             ViewOptions options) {
  CAIRN_ASSIGN_OR_RETURN(std::string prefix, ServicePrefix(service));
  if (options.resync_interval.count() <= 0)
    return absl::InvalidArgumentError("resync_interval must be positive");
  auto view = absl::WrapUnique(new ServiceView(client_, std::move(prefix), std::move(options)));
  CAIRN_RETURN_IF_ERROR(view->Resync());
  view->Start();
  return view;
}

}  // namespace cairn::kv::client::recipes
