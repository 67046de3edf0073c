// Registers two instances, balances requests over them, and deregisters them.

#include <iostream>

#include "kv/client/recipes/pickers.h"
#include "kv/client/recipes/registry.h"
#include "raft/base/status.h"
#include "run_example.h"

using namespace cairn::kv::client;
using namespace cairn::kv::client::recipes;

absl::Status Discover(Client& client) {
  Registry registry(client);
  CAIRN_ASSIGN_OR_RETURN(const auto first, registry.Register("example/web", {.address = "web-1:80"}));
  CAIRN_ASSIGN_OR_RETURN(const auto second, registry.Register("example/web", {.address = "web-2:80"}));

  CAIRN_ASSIGN_OR_RETURN(const auto view, registry.Watch("example/web"));
  RoundRobinPicker picker;
  for (int request = 1; request <= 3; ++request) {
    CAIRN_ASSIGN_OR_RETURN(const Instance instance, picker.Pick(*view->instances()));
    std::cout << "request " << request << " goes to " << instance.address << '\n';
  }

  CAIRN_RETURN_IF_ERROR(first->Deregister());
  CAIRN_ASSIGN_OR_RETURN(const Instances healthy, registry.LookupHealthy("example/web"));
  for (const Instance& instance : healthy) std::cout << "still registered: " << instance.address << '\n';
  return second->Deregister();
}

int main(int argc, char** argv) { return RunExample(argc, argv, Discover); }
