#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/functional/any_invocable.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "kv/api/http/http_access.h"
#include "kv/api/http/http_chunks.h"
#include "kv/api/http/http_request.h"
#include "kv/api/http/http_response.h"
#include "kv/api/net/unique_fd.h"

namespace cairn::kv::api {

// The body of a request, for handlers that asked for it. Its bytes count in the server's budget until it is
// destroyed.
struct HttpBody {
  enum class Refused : std::uint8_t { kTooLarge, kNoRoom };
  std::optional<Refused> refused = std::nullopt;  // Not read; the connection ends with the answer.
  std::string bytes;
  std::shared_ptr<const void> reservation = nullptr;
};

// A small HTTP/1.1 server on one thread. It does not listen: connections come from the acceptor. Everything
// is bounded: connections, bytes and time per request; what exceeds a bound is refused or closed.
//
// Most requests are probes, asked for by hand or by Prometheus, and are answered at once. A handler may take
// over an exchange that lasts: its connection has a place of its own, so that probes are never refused
// because of it, and nobody else ends it.
class HttpServer {
 public:
  struct Inbox;

  // The answer to one request: Respond() once, or Begin(), any number of Write()s and End(). A handle, from
  // any thread; may outlive connection and server, and then does nothing.
  class Exchange {
   public:
    // In the handler only, before the answer: there is no deadline for it any more. `on_gone` is called on
    // the server's thread if the client goes before it is complete.
    void TakeOver(absl::AnyInvocable<void()> on_gone) const;

    void Respond(HttpResponse response) const;
    // The head of an answer in pieces; `head.body` is not sent.
    void Begin(HttpResponse head) const;
    // One piece, which is a chunk of its own. `on_written` is called on the server's thread when the kernel
    // has taken all of it; the next piece must wait for that.
    void Write(std::string piece, std::shared_ptr<const void> keep,
               absl::AnyInvocable<void()> on_written) const;
    void End(std::string last_piece) const;

   private:
    friend class HttpServer;
    Exchange(HttpServer& server, std::shared_ptr<Inbox> inbox, std::uint64_t id)
        : server_(&server), inbox_(std::move(inbox)), id_(id) {}
    HttpServer* server_;  // Used on its thread only.
    std::shared_ptr<Inbox> inbox_;
    std::uint64_t id_;
  };

  // Takes the answer to one request, once, from any thread. May outlive connection and server.
  using Respond = absl::AnyInvocable<void(HttpResponse)>;
  // On the server's thread; must not block. If it keeps `exchange`, the connection waits for it.
  using Handler = std::function<void(const HttpRequest& request, HttpBody body, Exchange exchange)>;

  struct Options {
    HttpAccess access = {};
    std::size_t max_connections = 256;  // Without those taken over.
    // Whose bodies are kept for the handler; all others are thrown away. Empty: nobody's.
    std::function<bool(const HttpRequest& request)> keeps_body = nullptr;
    std::size_t max_body_bytes = 4 << 20;
    std::size_t max_all_bodies_bytes = 64 << 20;
    std::chrono::milliseconds read_deadline = std::chrono::seconds(10);   // For one head, idling included.
    std::chrono::milliseconds body_deadline = std::chrono::seconds(30);   // For one body.
    std::chrono::milliseconds write_deadline = std::chrono::seconds(30);  // For one response.
    // For a response, or a piece of one, from `large_bytes` on; anew whenever the client has taken another
    // kProgressBytes. Smaller pieces have none.
    std::chrono::milliseconds large_write_deadline = std::chrono::seconds(60);
    std::size_t large_bytes = 64 << 10;
    std::chrono::milliseconds handler_deadline = std::chrono::seconds(15);
  };

  HttpServer(Options options, Handler handler);
  ~HttpServer();  // Stops.

  // Thread-safe.
  void Add(UniqueFd socket, std::string first_bytes);
  // Runs a job on the server's thread, or drops it if the server is stopped or destroyed. Thread-safe;
  // copies of it may outlive the server.
  using Post = std::function<void(absl::AnyInvocable<void()> job)>;
  [[nodiscard]] Post poster() const;
  // Gives the answers that are being written a moment, closes all connections and joins. May be called again.
  void Stop();

  // What other threads may reach, alive as long as any Respond is.
  struct Inbox {
    absl::Mutex mu;
    std::vector<absl::AnyInvocable<void()>> jobs ABSL_GUARDED_BY(mu);
    bool stopped ABSL_GUARDED_BY(mu) = false;
    UniqueFd event;
    void Push(absl::AnyInvocable<void()> job);
  };

 private:
  using Clock = std::chrono::steady_clock;
  using ConnectionId = std::uint64_t;
  static constexpr std::size_t kCopiedBelow =
      16 << 10;  // Longer parts of an answer are sent from where they are.
  static constexpr std::size_t kProgressBytes = 1 << 20;

  struct Connection {
    enum class State : std::uint8_t { kReading, kReadingBody, kHandling, kStreaming, kWriting, kLingering };
    UniqueFd socket;
    State state = State::kReading;
    std::string in;
    std::size_t skip = 0;              // Bytes of a body still to be thrown away.
    HttpRequest request;               // Whose body is being read.
    HttpChunks chunks;                 // Of that request.
    HttpBody body;                     // As far as it is there.
    std::deque<std::string> out;       // None is empty.
    std::size_t written = 0;           // Of the first.
    std::size_t progress = 0;          // Bytes taken since the deadline was set.
    std::shared_ptr<const void> keep;  // Until all of `out` is written.
    absl::AnyInvocable<void()> on_written;
    absl::AnyInvocable<void()> on_gone;
    bool taken_over = false;  // Counted in taken_over_.
    bool keep_alive = true;
    HttpFraming framing = HttpFraming::kLength;  // Of an answer in pieces.
    std::string allowed_origin;                  // For the answer, as HttpAccess gives it.
    Clock::time_point deadline;
  };

  void Run();
  void RunJobs();
  void Open(UniqueFd socket, std::string first_bytes);
  void OnReady(ConnectionId id, std::uint32_t events);
  void ReadSome(ConnectionId id, Connection& connection);
  void Advance(ConnectionId id, Connection& connection);  // Parses and handles what has been read.
  void StartRequest(ConnectionId id, Connection& connection, HttpRequest request);
  void ReadBody(ConnectionId id, Connection& connection);
  // The handler hears why; the connection ends with its answer.
  void RefuseBody(ConnectionId id, Connection& connection, HttpBody::Refused why);
  // Counts what there is of `body`. False: it has no room beside the others.
  [[nodiscard]] bool MaybeCount(HttpBody& body);
  void Refuse(ConnectionId id, Connection& connection, int status);  // And close.
  void Handle(ConnectionId id, Connection& connection, const HttpRequest& request, HttpBody body);
  void TakeOver(ConnectionId id, absl::AnyInvocable<void()> on_gone);
  void GiveBack(Connection& connection);
  // The connection of an exchange, if it is in `state` still.
  Connection* Find(ConnectionId id, Connection::State state);
  void StartResponse(ConnectionId id, Connection& connection, HttpResponse response);
  void BeginPieces(ConnectionId id, const HttpResponse& head);
  void WritePiece(ConnectionId id, std::string piece, std::shared_ptr<const void> keep,
                  absl::AnyInvocable<void()> on_written);
  void EndPieces(ConnectionId id, std::string last_piece);
  static void AppendPiece(Connection& connection, std::string piece);
  void WriteSome(ConnectionId id, Connection& connection);
  void OnWritten(ConnectionId id, Connection& connection);
  // For what is still to be written.
  void SetWriteDeadline(Connection& connection) const;
  // False, and the connection closed, if the kernel refuses.
  bool WaitFor(Connection& connection, ConnectionId id, std::uint32_t events);
  void Close(ConnectionId id);
  void CloseExpired();
  void MakeRoom();
  [[nodiscard]] bool MayEnd() const;

  const Options options_;
  const Handler handler_;
  const std::shared_ptr<Inbox> inbox_;
  const std::shared_ptr<std::atomic<std::size_t>> bodies_bytes_;
  UniqueFd epoll_;
  bool stopping_ = false;        // The thread's own, as what follows.
  Clock::time_point stop_at_{};  // Once it is stopping.
  Clock::time_point next_scan_{};
  std::map<ConnectionId, Connection> connections_;  // In order of arrival.
  std::size_t taken_over_ = 0;
  ConnectionId next_id_ = 1;
  std::thread thread_;
};

}  // namespace cairn::kv::api
