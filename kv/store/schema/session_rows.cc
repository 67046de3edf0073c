#include "kv/store/schema/session_rows.h"

#include <fmt/format.h>

#include "kv/model/wire.h"
#include "raft/base/status.h"

namespace cairn::kv::schema {
namespace {

constexpr char kSession = 's';
constexpr char kAnswers = 'a';
constexpr char kJournal = 'j';
constexpr std::size_t kNumberBytes = 8;

// The repeated fields of a response row. They differ from a response's own, for IsLegacyResponseRow().
constexpr std::uint32_t kSequence = 6;
constexpr std::uint32_t kAnswer = 7;
constexpr std::uint32_t kOfSession = 8;  // In the journal.

void AppendNumber(std::string& row, std::uint64_t number) {
  for (int shift = 56; shift >= 0; shift -= 8) row.push_back(static_cast<char>(number >> shift));
}

std::uint64_t NumberAt(std::string_view row, std::size_t at) {
  std::uint64_t number = 0;
  for (const char byte : row.substr(at, kNumberBytes)) number = number << 8 | static_cast<std::uint8_t>(byte);
  return number;
}

CursorBounds AllOf(char sort) {
  return {.lower = std::string(1, sort), .upper = std::string(1, static_cast<char>(sort + 1))};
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

std::string EncodeSession(const Session& session) {
  std::string out;
  wire::AppendInt(out, 1, session.ttl_seconds);
  wire::AppendInt(out, 2, static_cast<std::int64_t>(session.deadline.value()));
  wire::AppendInt(out, 3, static_cast<std::int64_t>(session.owner));
  return out;
}

absl::StatusOr<NamedSession> DecodeSession(std::string_view row, std::string_view value) {
  if (row.size() != 1 + kNumberBytes || row.front() != kSession)
    return DamagedSession("the row of a session", row);
  NamedSession named{.id = SessionId{static_cast<std::int64_t>(NumberAt(row, 1))}, .session = {}};
  wire::Reader reader(value);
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

std::string AnswersRow(SessionId id, std::uint64_t number) {
  std::string row;
  row.reserve(1 + 2 * kNumberBytes);
  row.push_back(kAnswers);
  AppendNumber(row, static_cast<std::uint64_t>(id.value()));
  AppendNumber(row, number);
  return row;
}

void AppendAnswer(std::string& row, std::uint64_t sequence, std::string_view answer) {
  wire::AppendInt(row, kSequence, static_cast<std::int64_t>(sequence));
  wire::AppendBytes(row, kAnswer, answer);
}

bool IsOneAnswer(std::string_view value) {
  wire::Reader reader(value);
  return reader.Next() && reader.field() < kSequence;
}

absl::StatusOr<std::vector<NumberedAnswer>> DecodeAnswers(std::string_view value) {
  std::vector<NumberedAnswer> answers;
  wire::Reader reader(value);
  while (reader.Next()) {
    const bool is_number = reader.field() == kSequence && reader.type() == wire::Type::kVarint;
    const bool is_answer = reader.field() == kAnswer && reader.type() == wire::Type::kBytes;
    const bool is_session = reader.field() == kOfSession && reader.type() == wire::Type::kVarint;
    if (is_number) {
      answers.push_back({.sequence = reader.varint()});
    } else if (is_answer && !answers.empty()) {
      answers.back().answer = reader.bytes();
    } else if (is_session && !answers.empty()) {
      answers.back().session = SessionId{static_cast<std::int64_t>(reader.varint())};
    } else {
      return DamagedSession("a row of cached responses", value);
    }
  }
  if (!reader.ok() || answers.empty()) return DamagedSession("a row of cached responses", value);
  return answers;
}

std::string EncodeAnswer(const RememberedAnswer& answer) {
  std::string out;
  wire::AppendInt(out, 1, static_cast<std::int64_t>(answer.answered));
  wire::AppendInt(out, 2, answer.revision.value());
  wire::AppendInt(out, 3, static_cast<std::int64_t>(answer.status.code()));
  wire::AppendBytes(out, 4, MessageOf(answer.status));
  wire::AppendBytes(out, 5, answer.body);
  return out;
}

absl::StatusOr<RememberedAnswer> DecodeAnswer(std::string_view value) {
  RememberedAnswer answer;
  auto code = absl::StatusCode::kOk;
  std::string_view message;
  wire::Reader reader(value);
  while (reader.Next()) {
    const bool is_bytes = reader.field() == 4 || reader.field() == 5;
    if (reader.type() != (is_bytes ? wire::Type::kBytes : wire::Type::kVarint)) {
      return DamagedSession("a cached response", value);
    }
    if (reader.field() == 1) answer.answered = reader.varint();
    if (reader.field() == 2) answer.revision = Revision{static_cast<std::int64_t>(reader.varint())};
    if (reader.field() == 3) code = static_cast<absl::StatusCode>(reader.varint());
    if (reader.field() == 4) message = reader.bytes();
    if (reader.field() == 5) answer.body = std::string(reader.bytes());
  }
  if (!reader.ok() || answer.revision < kFirstRevision) return DamagedSession("a cached response", value);
  answer.status = absl::Status(code, std::string(message));
  return answer;
}

absl::StatusOr<AnswersPlace> DecodeAnswersRow(std::string_view row) {
  if (row.size() != 1 + 2 * kNumberBytes || row.front() != kAnswers) {
    return DamagedSession("the key of a row of cached responses", row);
  }
  return AnswersPlace{.session = SessionId{static_cast<std::int64_t>(NumberAt(row, 1))},
                      .number = NumberAt(row, 1 + kNumberBytes)};
}

CursorBounds AnswersRows() { return AllOf(kAnswers); }

std::string JournalRow(std::uint64_t number) {
  std::string row(1, kJournal);
  AppendNumber(row, number);
  return row;
}

void AppendAnswerOf(std::string& row, SessionId id, std::uint64_t sequence, std::string_view answer) {
  AppendAnswer(row, sequence, answer);
  wire::AppendInt(row, kOfSession, id.value());
}

CursorBounds JournalRows() { return AllOf(kJournal); }

}  // namespace cairn::kv::schema
