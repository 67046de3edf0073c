#pragma once

#include <memory>
#include <string>

#include "kv/api/port/http2/http2_stream.h"
#include "kv/api/port/http2/request_head.h"
#include "kv/api/port/net/event_loop.h"

namespace cairn::kv::api {

struct HttpStreamOrigin {
  EventLoop& loop;
  const ClientConnection& client;
  bool serves_http;  // Otherwise every path gets 404.
};

// A request that is not gRPC. The port's HttpServer handles it like one of HTTP/1.1, with the same limits.
// Used on its loop's thread only.
std::unique_ptr<Http2Stream> MakeHttpStream(Http2Session& session, Http2Session::StreamId id,
                                            const RequestHead& head, const HttpStreamOrigin& origin);

}  // namespace cairn::kv::api
