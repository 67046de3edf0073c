#include "kv/store/schema/session_rows.h"

#include <fmt/format.h>

#include "kv/model/wire.h"
#include "raft/base/byte_order.h"
#include "raft/base/status.h"

namespace cairn::kv::schema {
namespace {

constexpr char kSession = 's';
constexpr char kResponses = 'a';
constexpr char kJournal = 'j';
constexpr std::size_t kNumberBytes = 8;

// The repeated fields of a response row.
constexpr std::uint32_t kSequence = 6;
constexpr std::uint32_t kResponse = 7;
constexpr std::uint32_t kSessionIdField = 8;  // In the journal.

void AppendNumber(std::string& row, std::uint64_t number) {
  for (int shift = 56; shift >= 0; shift -= 8) row.push_back(static_cast<char>(number >> shift));
}

CursorBounds AllOf(char kind) {
  return {.lower = std::string(1, kind), .upper = std::string(1, static_cast<char>(kind + 1))};
}

absl::Status DamagedSession(std::string_view what, std::string_view row) {
  return absl::DataLossError(fmt::format("store: {} of {} bytes cannot be decoded", what, row.size()));
}

}  // namespace

std::string SessionRow(SessionId id) {
  std::string row(1, kSession);
  AppendNumber(row, static_cast<std::uint64_t>(id.value()));
  return row;
}

std::string EncodeSession(const SessionState& session) {
  std::string out;
  wire::AppendInt(out, 1, session.ttl_seconds);
  wire::AppendInt(out, 2, static_cast<std::int64_t>(session.deadline.value()));
  wire::AppendInt(out, 3, static_cast<std::int64_t>(session.owner));
  return out;
}

absl::StatusOr<DecodedSession> DecodeSession(std::string_view row, std::string_view value) {
  if (row.size() != 1 + kNumberBytes || row.front() != kSession)
    return DamagedSession("the row of a session", row);
  DecodedSession named{.id = SessionId{static_cast<std::int64_t>(FromBigEndian(row.substr(1, kNumberBytes)))},
                       .session = {}};
  wire::FieldReader reader(value);
  while (reader.Next()) {
    if (reader.type() != wire::Type::kVarint) return DamagedSession("a session", value);
    if (reader.field() == 1) named.session.ttl_seconds = static_cast<std::int64_t>(reader.varint());
    if (reader.field() == 2) named.session.deadline = ClusterTime{reader.varint()};
    if (reader.field() == 3) named.session.owner = reader.varint();
  }
  if (!reader.ok() || named.session.ttl_seconds <= 0 || named.id == SessionId{0}) {
    return DamagedSession("a session", value);
  }
  return named;
}

CursorBounds SessionRows() { return AllOf(kSession); }

std::string ResponsesRow(SessionId id, std::uint64_t number) {
  std::string row;
  row.reserve(1 + 2 * kNumberBytes);
  row.push_back(kResponses);
  AppendNumber(row, static_cast<std::uint64_t>(id.value()));
  AppendNumber(row, number);
  return row;
}

void AppendResponse(std::string& row, std::uint64_t sequence, std::string_view response) {
  wire::AppendInt(row, kSequence, static_cast<std::int64_t>(sequence));
  wire::AppendBytes(row, kResponse, response);
}

absl::StatusOr<std::vector<NumberedResponse>> DecodeResponses(std::string_view value) {
  std::vector<NumberedResponse> responses;
  wire::FieldReader reader(value);
  while (reader.Next()) {
    const bool is_number = reader.field() == kSequence && reader.type() == wire::Type::kVarint;
    const bool is_response = reader.field() == kResponse && reader.type() == wire::Type::kBytes;
    const bool is_session = reader.field() == kSessionIdField && reader.type() == wire::Type::kVarint;
    if (is_number) {
      responses.push_back({.sequence = reader.varint()});
    } else if (is_response && !responses.empty()) {
      responses.back().response = reader.bytes();
    } else if (is_session && !responses.empty()) {
      responses.back().session = SessionId{static_cast<std::int64_t>(reader.varint())};
    } else {
      return DamagedSession("a row of cached responses", value);
    }
  }
  if (!reader.ok() || responses.empty()) return DamagedSession("a row of cached responses", value);
  return responses;
}

std::string EncodeResponse(const CachedResponse& response) {
  std::string out;
  wire::AppendInts(out, 1,
                   {static_cast<std::int64_t>(response.acknowledged), response.revision.value(),
                    static_cast<std::int64_t>(response.status.code())});
  wire::AppendBytes(out, 4, MessageOf(response.status));
  wire::AppendBytes(out, 5, response.body);
  return out;
}

absl::StatusOr<CachedResponse> DecodeResponse(std::string_view value) {
  CachedResponse response;
  auto code = absl::StatusCode::kOk;
  std::string_view message;
  wire::FieldReader reader(value);
  while (reader.Next()) {
    const bool is_bytes = reader.field() == 4 || reader.field() == 5;
    if (reader.type() != (is_bytes ? wire::Type::kBytes : wire::Type::kVarint)) {
      return DamagedSession("a cached response", value);
    }
    if (reader.field() == 1) response.acknowledged = reader.varint();
    if (reader.field() == 2) response.revision = Revision{static_cast<std::int64_t>(reader.varint())};
    if (reader.field() == 3) code = static_cast<absl::StatusCode>(reader.varint());
    if (reader.field() == 4) message = reader.bytes();
    if (reader.field() == 5) response.body = std::string(reader.bytes());
  }
  if (!reader.ok() || response.revision < kFirstRevision) return DamagedSession("a cached response", value);
  response.status = absl::Status(code, std::string(message));
  return response;
}

absl::StatusOr<ResponseRowId> DecodeResponsesRow(std::string_view row) {
  if (row.size() != 1 + 2 * kNumberBytes || row.front() != kResponses) {
    return DamagedSession("the key of a row of cached responses", row);
  }
  return ResponseRowId{
      .session = SessionId{static_cast<std::int64_t>(FromBigEndian(row.substr(1, kNumberBytes)))},
      .number = FromBigEndian(row.substr(1 + kNumberBytes, kNumberBytes))};
}

CursorBounds ResponsesRows() { return AllOf(kResponses); }

std::string JournalRow(std::uint64_t number) {
  std::string row(1, kJournal);
  AppendNumber(row, number);
  return row;
}

void AppendJournalEntry(std::string& row, SessionId id, std::uint64_t sequence, std::string_view response) {
  AppendResponse(row, sequence, response);
  wire::AppendInt(row, kSessionIdField, id.value());
}

CursorBounds JournalRows() { return AllOf(kJournal); }

}  // namespace cairn::kv::schema
