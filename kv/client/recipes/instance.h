#pragma once

#include <absl/status/statusor.h>

#include <optional>
#include <string>
#include <vector>

namespace cairn::kv::client::recipes {

// One endpoint of a service.
struct Instance {
  std::string id = {};  // The key after "<service>/". Register() defaults it to the address.
  std::string address = {};
  std::string metadata = "null";  // JSON text. Readers get it minified, with sorted members.

  bool operator==(const Instance&) const = default;
};
using Instances = std::vector<Instance>;

// The value as etcd's Go package naming/endpoints stores it.
absl::StatusOr<std::string> EncodeInstance(const Instance& instance);
// Empty unless `value` is such a record, with an address.
std::optional<Instance> DecodeInstance(const std::string& id, const std::string& value);

}  // namespace cairn::kv::client::recipes
