#include "kv/apply/command_key.h"

#include <cstdint>
#include <initializer_list>
#include <optional>

#include "etcd/rpc.pb.h"
#include "kv/model/command.h"
#include "kv/model/session_command.h"
#include "kv/model/user_command.h"
#include "kv/model/wire.h"

namespace cairn::kv {
namespace {

// Follows a path of nested field numbers, taking the first match at each level. Empty if one is missing.
std::string_view BytesAt(std::string_view message, std::initializer_list<std::uint32_t> fields) {
  for (const std::uint32_t field : fields) {
    wire::FieldReader reader(message);
    do {
      if (!reader.Next()) return {};
    } while (reader.field() != field || reader.type() != wire::Type::kBytes);
    message = reader.bytes();
  }
  return message;
}

std::string_view KeyIn(const Command& command) {
  switch (command.kind) {
    case CommandKind::kPut:
      return BytesAt(command.body, {etcdserverpb::PutRequest::kKeyFieldNumber});
    case CommandKind::kTxn:
      return BytesAt(command.body, {etcdserverpb::TxnRequest::kSuccessFieldNumber,
                                    etcdserverpb::RequestOp::kRequestPutFieldNumber,
                                    etcdserverpb::PutRequest::kKeyFieldNumber});
    case CommandKind::kInSession: {
      const std::optional<SessionCommand> in = DecodeInSession(command.body);
      return in ? KeyIn(in->command) : std::string_view();
    }
    case CommandKind::kAsUser: {
      const std::optional<UserCommand> wrapped = DecodeAsUser(command.body);
      return wrapped ? KeyIn(wrapped->command) : std::string_view();
    }
    default:
      return {};
  }
}

}  // namespace

std::string_view KeyOfCommand(std::string_view command) {
  const absl::StatusOr<Command> decoded = DecodeCommand(command);
  return decoded.ok() ? KeyIn(*decoded) : std::string_view();
}

}  // namespace cairn::kv
