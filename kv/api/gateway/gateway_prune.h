#pragma once

#include <absl/status/statusor.h>
#include <google/protobuf/descriptor.h>

#include <string>
#include <string_view>

namespace cairn::kv::api {

// `json` without the members that `message` does not have. etcd's gateway overlooks those, but refuses names
// of enums that do not exist; protobuf's parser does both or neither, and an overlooked name would make
// another request of it. InvalidArgument if `json` cannot be a `message`.
absl::StatusOr<std::string> WithoutUnknownMembers(std::string_view json,
                                                  const google::protobuf::Descriptor& message);

}  // namespace cairn::kv::api
