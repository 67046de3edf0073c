#pragma once

#include <absl/functional/function_ref.h>

#include <memory>

#include "kv/api/net/tls_stream.h"

namespace cairn::kv::api {

// Lets a server's own threads read and write a TLS connection, without the relay's hop (ADR 21). The linker
// sends four libc functions of all statically linked code through direct_tls.cc.
//
// `hand_over` gives the server `descriptor`, its end of a socket pair. If the server adds that to an
// edge-triggered epoll set within the call, the result is true, and until it closes the descriptor:
//   - the set also reports the events of the stream's socket, as if they were the descriptor's;
//   - recvmsg() and sendmsg() on the descriptor are the stream's Read() and Write().
// The server never has the stream's socket, so no call of it can put plaintext on the network.
[[nodiscard]] bool OfferDirectTls(int descriptor, const std::shared_ptr<TlsStream>& stream,
                                  absl::FunctionRef<void()> hand_over);

}  // namespace cairn::kv::api
