#pragma once

#include "kv/api/port/http/http_connection_table.h"
#include "kv/api/port/net/socket.h"

namespace cairn::kv::api {

[[nodiscard]] bool AsksForWebSocket(const HttpRequest& request);

// Completes the upgrade, and passes `request` to the handler as a POST, as etcd does. The connection closes
// with the end of the response. On the server's thread. REQUIRES: the socket is attached.
void ServeWebSocket(HttpShared& shared, AcceptedConnection connection, HttpRequest request);

}  // namespace cairn::kv::api
