#include "kv/apply/command_keys.h"

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <optional>

#include "etcd/rpc.pb.h"
#include "kv/model/command.h"
#include "kv/model/wire.h"

namespace cairn::kv {
namespace {

// The real number is known only when the command is applied.
constexpr std::size_t kAssumedKeysInRange = 16;
constexpr int kMaxCountedNesting = 8;

// For a RangeRequest or a DeleteRangeRequest, whose `range_end` has the same number.
std::size_t EstimateRangeKeys(std::string_view request) {
  for (wire::FieldReader fields(request); fields.Next();) {
    if (fields.field() == etcdserverpb::RangeRequest::kRangeEndFieldNumber) return kAssumedKeysInRange;
  }
  return 1;
}

// Counts the longer branch.
std::size_t EstimateTxnKeys(std::string_view txn, int depth) {  // NOLINT(misc-no-recursion): see `depth`.
  using etcdserverpb::RequestOp;
  using etcdserverpb::TxnRequest;
  std::size_t success = 0;
  std::size_t failure = 0;
  for (wire::FieldReader fields(txn); depth < kMaxCountedNesting && fields.Next();) {
    if (fields.type() != wire::Type::kBytes || fields.field() == TxnRequest::kCompareFieldNumber) continue;
    wire::FieldReader op(fields.bytes());
    if (!op.Next()) continue;
    std::size_t& keys = fields.field() == TxnRequest::kSuccessFieldNumber ? success : failure;
    if (op.field() == RequestOp::kRequestTxnFieldNumber) {
      keys += EstimateTxnKeys(op.bytes(), depth + 1);
    } else {
      keys += op.field() == RequestOp::kRequestPutFieldNumber ? 1 : EstimateRangeKeys(op.bytes());
    }
  }
  return std::max({success, failure, std::size_t{1}});
}

}  // namespace

std::size_t KeysOfCommand(std::string_view command) {
  absl::StatusOr<Command> decoded = DecodeCommand(command);
  if (!decoded.ok()) return 1;
  if (decoded->kind == CommandKind::kAsUser) {
    if (const auto wrapped = DecodeAsUser(decoded->body)) decoded = wrapped->command;
  }
  if (decoded->kind == CommandKind::kInSession) {
    if (const auto wrapped = DecodeInSession(decoded->body)) decoded = wrapped->command;
  }
  if (decoded->kind == CommandKind::kTxn) return EstimateTxnKeys(decoded->body, 0);
  return decoded->kind == CommandKind::kDeleteRange ? EstimateRangeKeys(decoded->body) : 1;
}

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
