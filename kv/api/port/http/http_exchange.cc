#include "kv/api/port/http/http_exchange.h"

#include <utility>

#include "raft/base/assert.h"

namespace cairn::kv::api {
namespace {

constexpr std::size_t kSmallBodyBytes = 16 << 10;

struct BodyReservation {
  explicit BodyReservation(std::shared_ptr<std::atomic<std::size_t>> with_all) : all(std::move(with_all)) {}
  ~BodyReservation() { *all -= bytes; }
  BodyReservation(const BodyReservation&) = delete;
  BodyReservation& operator=(const BodyReservation&) = delete;

  const std::shared_ptr<std::atomic<std::size_t>> all;
  std::size_t bytes = 0;
};

}  // namespace

void HttpBodyBudget::Count(HttpBody& body) const {
  if (body.reservation == nullptr) body.reservation = std::make_shared<BodyReservation>(used_);
  auto& reservation = *static_cast<BodyReservation*>(body.reservation.get());
  *used_ += body.bytes.size() - reservation.bytes;
  reservation.bytes = body.bytes.size();
}

bool HttpBodyBudget::HasSpaceFor(std::size_t body_bytes) const {
  return body_bytes < kSmallBodyBytes || *used_ < limit_;
}

// One body may exceed the budget, or incomplete bodies would wait for each other.
bool HttpBodyBudget::MayGrow(const HttpBody& body) {
  if (HasSpaceFor(body.bytes.size())) return true;
  if (over_budget_.expired()) over_budget_ = body.reservation;
  return over_budget_.lock() == body.reservation;
}

void HttpExchange::Dispatch(absl::AnyInvocable<void(Sink&)> action) const {
  inbox_->Push([weak = connection_, number = request_number_, action = std::move(action)]() mutable {
    const std::shared_ptr<Sink> connection = weak.lock();
    if (connection != nullptr && connection->request_number() == number) action(*connection);
  });
}

void HttpExchange::TakeOver(absl::AnyInvocable<void()> on_disconnect) const {
  const std::shared_ptr<Sink> connection = connection_.lock();
  CAIRN_ASSERT(connection != nullptr, "taken over outside the handler");
  connection->TakeOver(std::move(on_disconnect));
}

void HttpExchange::Respond(HttpResponse response) const {
  Dispatch([response = std::move(response)](Sink& connection) mutable {
    connection.Respond(std::move(response));
  });
}

void HttpExchange::Begin(HttpResponse head) const {
  Dispatch([head = std::move(head)](Sink& connection) { connection.Begin(head); });
}

void HttpExchange::Write(Bytes piece, std::shared_ptr<const void> keep,
                         absl::AnyInvocable<void()> on_written) const {
  Dispatch([piece = std::move(piece), keep = std::move(keep),
            on_written = std::move(on_written)](Sink& connection) mutable {
    connection.Write(std::move(piece), std::move(keep), std::move(on_written));
  });
}

void HttpExchange::End(std::string last_piece) const {
  Dispatch([last = std::move(last_piece)](Sink& connection) mutable { connection.End(std::move(last)); });
}

void HttpExchange::Read(absl::AnyInvocable<void(HttpBody)> on_message) const {
  Dispatch([on_message = std::move(on_message)](Sink& connection) mutable {
    connection.Read(std::move(on_message));
  });
}

}  // namespace cairn::kv::api
