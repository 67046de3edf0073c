// objects_shell URL KEY_FILE TIMEOUT_SECONDS: lets the integration tests call an ObjectStore.
// Reads one JSON array for each call, and prints [code, result or message].

#include <absl/time/clock.h>

#include <iostream>
#include <nlohmann/json.hpp>
#include <thread>

#include "kv/feature/recovery/objects/open_store.h"
#include "raft/base/files.h"

namespace cairn::kv::recovery {
namespace {

using nlohmann::json;

absl::Status CallStore(ObjectStore& store, const std::vector<std::string>& call, json& result) {
  const std::string& verb = call.at(0);
  const std::string& name = call.at(1);
  if (verb == "delete") return store.Delete(name);
  if (verb == "delete-all") return store.DeleteAll({call.begin() + 1, call.end()});
  if (verb == "discard")
    return store.DiscardUnfinished(name, absl::Now() - absl::Seconds(std::stoi(call.at(2))));
  if (verb == "put") return store.Put(name, files::ReadAll(call.at(2)).value());
  if (verb == "get") {
    CAIRN_ASSIGN_OR_RETURN(const std::string bytes, store.Get(name, 1 << 30));
    return files::Append(call.at(2), bytes);
  }
  if (verb == "folders") {
    CAIRN_ASSIGN_OR_RETURN(result, store.ListFolders(name));
    return absl::OkStatus();
  }
  CAIRN_ASSIGN_OR_RETURN(const std::vector<ObjectInfo> objects, store.ListAll(name));
  for (const ObjectInfo& each : objects) result.push_back(each.name);
  return absl::OkStatus();
}

void ServeCalls(ObjectStore& store) {
  std::jthread running;  // So that a call can be cancelled.
  for (std::string line; std::getline(std::cin, line);) {
    if (line == "cancel") {
      store.Cancel();
      continue;
    }
    if (running.joinable()) running.join();
    running = std::jthread([&store, line] {
      json result = json::array();
      const absl::Status status = CallStore(store, json::parse(line), result);
      if (!status.ok()) result = MessageOf(status);
      std::cout << json::array({absl::StatusCodeToString(status.code()), result}) << std::endl;
    });
  }
}

}  // namespace
}  // namespace cairn::kv::recovery

int main(int argc, char** argv) {
  if (argc != 4) return 2;
  const auto store = cairn::kv::recovery::OpenObjectStore(
      {.url = argv[1], .key_file = argv[2], .timeout = absl::Seconds(std::stod(argv[3]))});
  if (!store.ok()) {
    std::cerr << store.status() << "\n";
    return 1;
  }
  cairn::kv::recovery::ServeCalls(**store);
}
