#include "kv/api/protocol/methods.h"

#include <utility>

#include "raft/base/assert.h"

namespace cairn::kv::api {
namespace {

const Method* MethodIn(const auto& index, std::string_view key) {
  const auto found = index.find(key);
  return found == index.end() ? nullptr : found->second;
}

}  // namespace

void MethodTable::Add(Method method) {
  const std::string_view path = method.path;
  const std::size_t slash = path.rfind('/');
  const bool serves_clients = method.unary || method.stream;
  CAIRN_ASSERT(path.starts_with('/') && slash > 0, "{} is not the path of an RPC", path);
  CAIRN_ASSERT(serves_clients || (method.peer && method.json.empty()), "{} lacks a handler", path);
  CAIRN_ASSERT(!method.unary || (!method.stream && method.type == RpcType::kUnary), "{} is no unary call",
               path);
  CAIRN_ASSERT(Find(path) == nullptr && FindForPeer(path) == nullptr, "{} has two rows", path);
  CAIRN_ASSERT(rows_.size() < kMaxMethods, "raise kMaxMethods for {}", path);
  method.service = path.substr(1, slash - 1);
  method.name = path.substr(slash + 1);
  method.index = rows_.size();

  const Method* const row = &rows_.emplace_back(std::move(method));
  if (row->peer) by_peer_path_.emplace(path, row);
  if (!serves_clients) return;
  of_clients_.push_back(row);
  by_path_.emplace(path, row);
  for (const std::string_view route : row->json) {
    const bool is_new = by_route_.emplace(route, row).second;
    CAIRN_ASSERT(is_new, "two rows have the route {}", route);
  }
}

const Method* MethodTable::Find(std::string_view path) const { return MethodIn(by_path_, path); }
const Method* MethodTable::FindForPeer(std::string_view path) const { return MethodIn(by_peer_path_, path); }
const Method* MethodTable::FindJson(std::string_view route) const { return MethodIn(by_route_, route); }

std::string_view RpcTypeName(RpcType type) {
  switch (type) {
    case RpcType::kUnary:
      return "unary";
    case RpcType::kServerStream:
      return "server_stream";
    case RpcType::kBidiStream:
      return "bidi_stream";
  }
  CAIRN_ASSERT(false, "shape {}", static_cast<int>(type));
}

}  // namespace cairn::kv::api
