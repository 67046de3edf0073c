#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "kv/lease/session_book.h"
#include "kv/model/revision.h"
#include "kv/store/ordered_kv.h"

// The rows of the `session` column family: one per session, rows of each session's cached responses, and a
// shared journal of recent responses.
namespace cairn::kv::schema {

// --- session id -> time to live and deadline ---

std::string SessionRow(SessionId id);
std::string EncodeSession(const Session& session);

struct NamedSession {
  SessionId id;
  Session session;  // Without its responses.
};
absl::StatusOr<NamedSession> DecodeSession(std::string_view row, std::string_view value);
// The bounds of all session rows.
CursorBounds SessionRows();

// --- (session id, row number) -> responses drained from the journal together ---

// The response that any member returns for a retry.
struct RememberedAnswer {
  // SessionState::acknowledged when this response was cached. The newest response has the highest value and
  // is never evicted, so the session row need not store it.
  std::uint64_t answered = 0;
  Revision revision;
  absl::Status status = {};
  std::string body = {};  // Without the header.
};
std::string EncodeAnswer(const RememberedAnswer& answer);
absl::StatusOr<RememberedAnswer> DecodeAnswer(std::string_view value);

// A row is reused once all of its responses are acknowledged, so it may contain evicted ones.
std::string AnswersRow(SessionId id, std::uint64_t number);
void AppendAnswer(std::string& row, std::uint64_t sequence, std::string_view answer);

struct AnswersPlace {
  SessionId session;
  std::uint64_t number = 0;
};
absl::StatusOr<AnswersPlace> DecodeAnswersRow(std::string_view row);

struct NumberedAnswer {
  SessionId session = {};  // Set only in the journal.
  std::uint64_t sequence = 0;
  std::string_view answer = {};  // Encoded; points into the row.
};
absl::StatusOr<std::vector<NumberedAnswer>> DecodeAnswers(std::string_view value);
// Detects a row of format 1, which holds one response and is keyed by its sequence number.
bool IsOneAnswer(std::string_view value);

// The bounds of all sessions' response rows.
CursorBounds AnswersRows();

// --- journal: row number -> one batch's responses with their sessions; read by DecodeResponses() ---

std::string JournalRow(std::uint64_t number);
void AppendAnswerOf(std::string& row, SessionId id, std::uint64_t sequence, std::string_view answer);
CursorBounds JournalRows();

}  // namespace cairn::kv::schema
