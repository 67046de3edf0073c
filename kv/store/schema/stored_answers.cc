#include "kv/store/schema/stored_answers.h"

#include <absl/container/btree_map.h>
#include <fmt/format.h>

#include <algorithm>
#include <memory>

#include "raft/base/probe.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

// A session's rows are consolidated when they exceed twice its cached bytes by this much.
constexpr std::size_t kForgottenBytes = std::size_t{16} << 10;

// Limits consolidation per batch; the rest waits for the next drain.
constexpr std::size_t kGatheredBytes = std::size_t{1} << 20;

}  // namespace

// ---- Loading ----

absl::Status StoredAnswers::Load(OrderedKv& kv) {
  CAIRN_RETURN_IF_ERROR(LoadRows(kv));
  return LoadJournal(kv);
}

absl::Status StoredAnswers::LoadRows(OrderedKv& kv) {
  const std::unique_ptr<WriteBatch> batch = kv.NewBatch();
  absl::btree_map<SessionId, std::string> moved;  // Responses from rows of format 1.
  const auto rows = kv.NewCursor(Family::kSession, schema::AnswersRows());
  for (rows->Seek(schema::AnswersRows().lower); rows->Valid(); rows->Next()) {
    CAIRN_ASSIGN_OR_RETURN(const schema::AnswersPlace place, schema::DecodeAnswersRow(rows->key()));
    if (schema::IsOneAnswer(rows->value())) {
      schema::AppendAnswer(moved[place.session], place.number, rows->value());
      batch->Delete(Family::kSession, rows->key());
    } else {
      CAIRN_RETURN_IF_ERROR(LoadRow(place, rows->value()));
    }
  }
  CAIRN_RETURN_IF_ERROR(rows->status());
  for (const auto& [session, answers] : moved) {
    CAIRN_PROBE("store_answers_moved_to_one_row");
    CAIRN_RETURN_IF_ERROR(LoadRow({.session = session, .number = 0}, answers));
    batch->Put(Family::kSession, schema::AnswersRow(session, 0), answers);
  }
  return moved.empty() ? absl::OkStatus() : kv.Write(*batch);
}

absl::Status StoredAnswers::LoadRow(const schema::AnswersPlace& place, std::string_view value) {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<schema::NumberedAnswer> answers, schema::DecodeAnswers(value));
  for (const schema::NumberedAnswer& answer : answers)
    CAIRN_RETURN_IF_ERROR(LoadAnswer(place.session, answer));
  sessions_.SetRow(place.session, place.number, {.last = answers.back().sequence, .bytes = value.size()});
  return absl::OkStatus();
}

absl::Status StoredAnswers::LoadJournal(OrderedKv& kv) {
  const auto rows = kv.NewCursor(Family::kSession, schema::JournalRows());
  for (rows->Seek(schema::JournalRows().lower); rows->Valid(); rows->Next()) {
    CAIRN_PROBE("store_answers_from_the_journal");
    if (rows->key() != schema::JournalRow(journal_rows_)) {
      return absl::DataLossError(
          fmt::format("store: the journal of cached responses lacks row {}", journal_rows_));
    }
    CAIRN_ASSIGN_OR_RETURN(const std::vector<schema::NumberedAnswer> answers,
                           schema::DecodeAnswers(rows->value()));
    for (const schema::NumberedAnswer& answer : answers) {
      CAIRN_RETURN_IF_ERROR(LoadAnswer(answer.session, answer));
      unsettled_.emplace_back(answer.session, answer.sequence);
    }
    ++journal_rows_;
    journal_bytes_ += rows->value().size();
  }
  return rows->status();
}

absl::Status StoredAnswers::LoadAnswer(SessionId id, const schema::NumberedAnswer& stored) {
  const Session* session = sessions_.Find(id);
  if (session == nullptr) {
    return absl::DataLossError(
        fmt::format("store: cached response {} of session {} is left over", stored.sequence, id));
  }
  CAIRN_ASSIGN_OR_RETURN(const schema::RememberedAnswer answer, schema::DecodeAnswer(stored.answer));
  sessions_.Forget(id, std::max(session->answered, answer.answered));
  // The response may have been acknowledged after its row was written.
  if (stored.sequence > session->answered)
    sessions_.Remember(id, stored.sequence, std::string(stored.answer));
  return absl::OkStatus();
}

// ---- Writing ----

void StoredAnswers::Add(SessionId id, std::uint64_t sequence, std::string_view answer) {
  schema::AppendAnswerOf(pending_, id, sequence, answer);
  unsettled_.emplace_back(id, sequence);
}

void StoredAnswers::EndSession(SessionId id, WriteBatch& batch) {
  const std::size_t rows = sessions_.Find(id)->rows.size();
  for (std::size_t row = 0; row < rows; ++row) batch.Delete(Family::kSession, schema::AnswersRow(id, row));
  session_ended_ = true;
}

void StoredAnswers::PutInto(WriteBatch& batch) {
  journal_bytes_ += pending_.size();
  // A removed session's journal entries would be attributed to a new session with the same ID.
  if (std::exchange(session_ended_, false) || journal_bytes_ > most_journal_bytes_) {
    Settle(batch);
  } else if (!pending_.empty()) {
    batch.Put(Family::kSession, schema::JournalRow(journal_rows_++), pending_);
  }
  pending_.clear();
}

void StoredAnswers::Settle(WriteBatch& batch) {
  while (journal_rows_ > 0) batch.Delete(Family::kSession, schema::JournalRow(--journal_rows_));
  // A session that was removed and reopened in this batch may have repeated sequence numbers.
  std::ranges::sort(unsettled_);
  const auto repeated = std::ranges::unique(unsettled_);
  unsettled_.erase(repeated.begin(), repeated.end());
  const std::size_t most = batch.bytes() + journal_bytes_ + kGatheredBytes;
  for (auto it = unsettled_.begin(); it != unsettled_.end();) {
    const SessionId id = it->first;
    const auto end =
        std::find_if(it, unsettled_.end(), [id](const Request& other) { return other.first != id; });
    if (const Session* session = sessions_.Find(id)) PutRow(*session, {it, end}, batch.bytes() < most, batch);
    it = end;
  }
  unsettled_.clear();
  journal_bytes_ = 0;
}

void StoredAnswers::PutRow(const Session& session, std::span<const Request> requests, bool may_gather,
                           WriteBatch& batch) {
  const SessionId id = requests.front().first;
  std::string answers;
  std::uint64_t last = 0;
  for (const auto& [same, sequence] : requests) {
    const auto found = session.answers.find(sequence);
    if (found == session.answers.end()) continue;  // Already evicted.
    schema::AppendAnswer(answers, sequence, found->second);
    last = sequence;
  }
  if (last == 0) return;
  const auto row =
      std::ranges::find_if(session.rows, [&](const auto& old) { return old.last <= session.answered; });
  const std::size_t others = session.row_bytes - (row == session.rows.end() ? 0 : row->bytes);
  if (may_gather && others + answers.size() > 2 * session.bytes + kForgottenBytes)
    return Gather(id, session, batch);
  const auto number = static_cast<std::size_t>(row - session.rows.begin());
  batch.Put(Family::kSession, schema::AnswersRow(id, number), answers);
  sessions_.SetRow(id, number, {.last = last, .bytes = answers.size()});
}

// One cached response keeps its whole row alive. Without consolidation, a client could fill the disk with
// evicted responses.
void StoredAnswers::Gather(SessionId id, const Session& session, WriteBatch& batch) {
  CAIRN_PROBE("writer_gathers_answers");
  std::string answers;
  for (const auto& [sequence, answer] : session.answers) schema::AppendAnswer(answers, sequence, answer);
  batch.Put(Family::kSession, schema::AnswersRow(id, 0), answers);
  for (std::size_t number = 1; number < session.rows.size(); ++number) {
    batch.Delete(Family::kSession, schema::AnswersRow(id, number));
  }
  sessions_.SetOnlyRow(id, {.last = session.answers.rbegin()->first, .bytes = answers.size()});
}

}  // namespace cairn::kv
