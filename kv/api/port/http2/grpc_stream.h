#pragma once

#include <memory>

#include "kv/api/port/http2/http2_stream.h"
#include "kv/api/port/http2/request_head.h"
#include "kv/api/protocol/call_stream.h"

namespace cairn::kv::api {

// A gRPC call, which `receiver` gets in the connection's turn unless its head is rejected. Used on its loop's
// thread only.
std::unique_ptr<Http2Stream> MakeGrpcStream(Http2Session& session, Http2Session::StreamId id,
                                            const RequestHead& head,
                                            const std::shared_ptr<ClientConnection>& client,
                                            CallReceiver& receiver);

}  // namespace cairn::kv::api
