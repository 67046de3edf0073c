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

// What the session family holds: a row for each session, rows of answers that it remembers, and a journal of
// the latest answers of all.
namespace cairn::kv::schema {

// --- session id -> time to live and deadline ---

std::string SessionRow(SessionId id);
std::string EncodeSession(const Session& session);

struct NamedSession {
  SessionId id;
  Session session;  // Without its answers.
};
absl::StatusOr<NamedSession> DecodeSession(std::string_view row, std::string_view value);
// Where these rows are.
CursorBounds SessionRows();

// --- (session id, number of the row) -> answers, those that were settled together ---

// What a request was answered, the same for whoever asks at whichever member.
struct RememberedAnswer {
  // Session::answered when it was given. The newest answer has the greatest one and is never among those that
  // it lets go, so the session has it from its answers.
  std::uint64_t answered = 0;
  Revision revision;
  absl::Status status = {};
  std::string body = {};  // Without the header.
};
std::string EncodeAnswer(const RememberedAnswer& answer);
absl::StatusOr<RememberedAnswer> DecodeAnswer(std::string_view value);

// A row stays until its answers are forgotten; then the session's next answers take its place. So it may hold
// some that are.
std::string AnswersRow(SessionId id, std::uint64_t number);
void AppendAnswer(std::string& row, std::uint64_t sequence, std::string_view answer);

struct AnswersPlace {
  SessionId session;
  std::uint64_t number = 0;
};
absl::StatusOr<AnswersPlace> DecodeAnswersRow(std::string_view row);

struct NumberedAnswer {
  SessionId session = {};  // In the journal; else 0.
  std::uint64_t sequence = 0;
  std::string_view answer = {};  // Encoded; inside the row.
};
absl::StatusOr<std::vector<NumberedAnswer>> DecodeAnswers(std::string_view value);
// Before there were such rows, each answer had one of its own, and its number was the sequence number.
bool IsOneAnswer(std::string_view value);

// Where the answers of all sessions are.
CursorBounds AnswersRows();

// --- number of the row -> answers of one batch, each with its session; read by DecodeAnswers() ---

std::string JournalRow(std::uint64_t number);
void AppendAnswerOf(std::string& row, SessionId id, std::uint64_t sequence, std::string_view answer);
CursorBounds JournalRows();

}  // namespace cairn::kv::schema
