#pragma once

#include <absl/status/statusor.h>
#include <google/protobuf/descriptor.h>

#include <string>
#include <string_view>

namespace cairn::kv::api {

// Returns `json` without the fields that `message` lacks. etcd's gateway ignores unknown fields but rejects
// unknown enum names. protobuf's parser ignores both or neither, and ignoring an enum name would change the
// request. InvalidArgument if `json` does not fit `message`.
absl::StatusOr<std::string> WithoutUnknownFields(std::string_view json,
                                                 const google::protobuf::Descriptor& message);

}  // namespace cairn::kv::api
