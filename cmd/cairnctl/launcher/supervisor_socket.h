#pragma once

#include <absl/status/statusor.h>
#include <google/protobuf/message_lite.h>

#include <filesystem>
#include <optional>

#include "cairn/supervisor.pb.h"
#include "raft/base/unique_fd.h"

// The socket of a cluster's supervisor: one request and one response for each connection.
//
// Its abstract address follows from the directory's inode, so it works on any file system and leaves no file.
// Such an address has no permissions, so each side checks the other's user.
namespace cairn::ctl {

absl::StatusOr<UniqueFd> ListenAsSupervisor(const std::filesystem::path& directory);
// Invalid if the caller is neither this user nor root.
UniqueFd AcceptCaller(int listener);

// A message to a closed socket is dropped. Receiving returns false then, and after a timeout.
void SendMessage(int socket, const google::protobuf::MessageLite& message);
[[nodiscard]] bool ReceiveMessage(int socket, google::protobuf::MessageLite& message);

// Fails with the response's error, if it has one.
absl::StatusOr<v1::SupervisorResponse> ReceiveResponse(int socket);

// Returns nullopt if the directory has no supervisor.
absl::StatusOr<std::optional<v1::SupervisorResponse>> CallSupervisor(
    const std::filesystem::path& directory, const v1::SupervisorRequest& request = {});

}  // namespace cairn::ctl
