#pragma once

#include <absl/status/status.h>

#include "kv/api/protocol/call_context.h"
#include "kv/model/bytes.h"

namespace cairn::kv::api {

// Carries the messages of one call: a gRPC stream, a JSON request or a WebSocket. Its transport owns it. Used
// on one thread, and no method calls the handler before it returns.
class CallStream {
 public:
  class Handler {
   public:
    // One of these three follows each Read(), unless the stream closes first.
    virtual void OnMessage(const Bytes& message) = 0;
    virtual void OnHalfClosed() = 0;
    virtual void OnBadMessage(const absl::Status& reason) = 0;

    virtual void OnWritten() = 0;  // The next Write() may start.
    // The last event, after which the stream is gone. `cancelled`: the final status was not sent.
    virtual void OnClosed(bool cancelled) = 0;

   protected:
    ~Handler() = default;
  };

  virtual void Read() = 0;
  virtual void Write(EncodedMessage message) = 0;
  virtual void Finish(const absl::Status& status) = 0;  // After the messages written. At most once.
  virtual void Cancel() = 0;                            // Drops what is unsent, and closes.

 protected:
  ~CallStream() = default;
};

// Where a transport delivers its calls.
class CallReceiver {
 public:
  // May use `stream` at once. The handler lives until its OnClosed().
  virtual CallStream::Handler& BeginCall(CallStream& stream, CallContext&& context) = 0;

 protected:
  ~CallReceiver() = default;
};

}  // namespace cairn::kv::api
