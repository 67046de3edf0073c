#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "kv/lease/session_table.h"
#include "kv/model/revision.h"
#include "kv/store/ordered_kv.h"

// The rows of the `session` column family: one per session, rows of each session's cached responses, and a
// shared journal of recent responses.
namespace cairn::kv::schema {

// --- session id -> time to live and deadline ---

std::string SessionRow(SessionId id);
std::string EncodeSession(const SessionState& session);

struct DecodedSession {
  SessionId id;
  SessionState session;  // The responses are not filled in.
};
absl::StatusOr<DecodedSession> DecodeSession(std::string_view row, std::string_view value);
// The bounds of all session rows.
CursorBounds SessionRows();

// --- (session id, row number) -> responses drained from the journal together ---

// The response that any member returns for a retry.
struct CachedResponse {
  // SessionState::acknowledged when this response was cached. The newest response has the highest value and
  // is never evicted, so the session row need not store it.
  std::uint64_t acknowledged = 0;
  Revision revision;
  absl::Status status = {};
  std::string body = {};  // Without the header.
};
std::string EncodeResponse(const CachedResponse& response);
absl::StatusOr<CachedResponse> DecodeResponse(std::string_view value);

// A row is reused once all of its responses are acknowledged, so it may contain evicted ones.
std::string ResponsesRow(SessionId id, std::uint64_t number);
void AppendResponse(std::string& row, std::uint64_t sequence, std::string_view response);

struct ResponseRowId {
  SessionId session;
  std::uint64_t number = 0;
};
absl::StatusOr<ResponseRowId> DecodeResponsesRow(std::string_view row);

struct NumberedResponse {
  SessionId session = {};  // Set only in the journal.
  std::uint64_t sequence = 0;
  std::string_view response = {};  // Encoded; points into the row.
};
absl::StatusOr<std::vector<NumberedResponse>> DecodeResponses(std::string_view value);

// The bounds of all sessions' response rows.
CursorBounds ResponsesRows();

// --- journal: row number -> one batch's responses with their sessions; read by DecodeResponses() ---

std::string JournalRow(std::uint64_t number);
void AppendJournalEntry(std::string& row, SessionId id, std::uint64_t sequence, std::string_view response);
CursorBounds JournalRows();

}  // namespace cairn::kv::schema
