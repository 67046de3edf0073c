#include "kv/api/rpc/peer_call.h"

namespace cairn::kv::api {

void ServePeerCall(Backend& backend, raft::UnaryRequest request) {
  const Method* const method = backend.methods.FindForPeer(request.method);
  if (method == nullptr) return RejectPeer(request, absl::UnimplementedError("not served on the peer port"));
  if (const Gate& gate = backend.deps.peer_gate) {
    if (const absl::Status offered = gate(method->needs); !offered.ok()) return RejectPeer(request, offered);
  }
  CallerIdentity caller;
  if (method->user_of_peer != nullptr) caller.principal = method->user_of_peer(request);
  const absl::Status permitted = backend.access.Check(caller, method->access);
  backend.access.Record(*method, caller, {.address = "peer port", .result = permitted});
  permitted.ok() ? method->peer(backend, std::move(request)) : RejectPeer(request, permitted);
}

}  // namespace cairn::kv::api
