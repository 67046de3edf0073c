#pragma once

#include <absl/status/status.h>

#include <cstdint>
#include <string>

// The contents of a folder in which a member has set its files aside (former_member.h).
namespace cairn::kv {

// Whether the folder has an identity, or a file of a store or a log.
[[nodiscard]] bool HoldsMemberFiles(const std::string& folder);

// Deletes what cairn wrote, and the folders that this leaves empty, `folder` included. Follows no link.
void DeleteMemberFiles(const std::string& folder);
// Deletes only the stores and the logs, which take the space.
void DeleteMemberData(const std::string& folder);

// Moves whatever is left of `folder`, such as etcd's files, to a subfolder `kept-N` of `target`.
// Afterwards `folder` does not exist.
absl::Status KeepOtherFiles(const std::string& folder, const std::string& target);

// Of all files below `folder`; 0 if it does not exist.
[[nodiscard]] std::uint64_t BytesBelow(const std::string& folder);

}  // namespace cairn::kv
