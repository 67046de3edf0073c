#include "kv/store/schema/stored_responses.h"

#include <fmt/format.h>

#include <algorithm>

#include "raft/base/probe.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

// A session's rows are consolidated when they exceed twice its cached bytes by this much.
constexpr std::size_t kMaxStaleBytes = std::size_t{16} << 10;

// Limits consolidation per batch; the rest waits for the next drain.
constexpr std::size_t kMaxConsolidatedBytes = std::size_t{1} << 20;

}  // namespace

// ---- Loading ----

absl::Status StoredResponses::Load(OrderedKv& kv) {
  CAIRN_RETURN_IF_ERROR(LoadRows(kv));
  return LoadJournal(kv);
}

absl::Status StoredResponses::LoadRows(OrderedKv& kv) {
  const auto rows = kv.NewCursor(Family::kSession, schema::ResponsesRows());
  for (rows->Seek(schema::ResponsesRows().lower); rows->Valid(); rows->Next()) {
    CAIRN_ASSIGN_OR_RETURN(const schema::ResponseRowId row_id, schema::DecodeResponsesRow(rows->key()));
    CAIRN_RETURN_IF_ERROR(LoadRow(row_id, rows->value()));
  }
  return rows->status();
}

absl::Status StoredResponses::LoadRow(const schema::ResponseRowId& row_id, std::string_view value) {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<schema::NumberedResponse> responses,
                         schema::DecodeResponses(value));
  for (const schema::NumberedResponse& response : responses)
    CAIRN_RETURN_IF_ERROR(LoadResponse(row_id.session, response));
  sessions_.SetRow(row_id.session, row_id.number, {.last = responses.back().sequence, .bytes = value.size()});
  return absl::OkStatus();
}

absl::Status StoredResponses::LoadJournal(OrderedKv& kv) {
  const auto rows = kv.NewCursor(Family::kSession, schema::JournalRows());
  for (rows->Seek(schema::JournalRows().lower); rows->Valid(); rows->Next()) {
    CAIRN_PROBE("store_answers_from_the_journal");
    if (rows->key() != schema::JournalRow(journal_rows_)) {
      return absl::DataLossError(
          fmt::format("store: the journal of cached responses lacks row {}", journal_rows_));
    }
    CAIRN_ASSIGN_OR_RETURN(const std::vector<schema::NumberedResponse> responses,
                           schema::DecodeResponses(rows->value()));
    for (const schema::NumberedResponse& response : responses) {
      CAIRN_RETURN_IF_ERROR(LoadResponse(response.session, response));
      journaled_.emplace_back(response.session, response.sequence);
    }
    ++journal_rows_;
    journal_bytes_ += rows->value().size();
  }
  return rows->status();
}

absl::Status StoredResponses::LoadResponse(SessionId id, const schema::NumberedResponse& stored) {
  const SessionState* session = sessions_.Find(id);
  if (session == nullptr) {
    return absl::DataLossError(
        fmt::format("store: cached response {} of session {} is left over", stored.sequence, id));
  }
  CAIRN_ASSIGN_OR_RETURN(const schema::CachedResponse response, schema::DecodeResponse(stored.response));
  sessions_.Acknowledge(id, std::max(session->acknowledged, response.acknowledged));
  // The response may have been acknowledged after its row was written.
  if (stored.sequence > session->acknowledged)
    sessions_.CacheResponse(id, stored.sequence, std::string(stored.response));
  return absl::OkStatus();
}

// ---- Writing ----

void StoredResponses::Add(SessionId id, std::uint64_t sequence, std::string_view response) {
  schema::AppendJournalEntry(pending_, id, sequence, response);
  journaled_.emplace_back(id, sequence);
}

void StoredResponses::RemoveSession(SessionId id, WriteBatch& batch) {
  const std::size_t rows = sessions_.Find(id)->rows.size();
  for (std::size_t row = 0; row < rows; ++row) batch.Delete(Family::kSession, schema::ResponsesRow(id, row));
  session_ended_ = true;
}

void StoredResponses::PutInto(WriteBatch& batch) {
  journal_bytes_ += pending_.size();
  // A removed session's journal entries would be attributed to a new session with the same ID.
  if (std::exchange(session_ended_, false) || journal_bytes_ > max_journal_bytes_) {
    DrainJournal(batch);
  } else if (!pending_.empty()) {
    batch.Put(Family::kSession, schema::JournalRow(journal_rows_++), pending_);
  }
  pending_.clear();
}

void StoredResponses::DrainJournal(WriteBatch& batch) {
  while (journal_rows_ > 0) batch.Delete(Family::kSession, schema::JournalRow(--journal_rows_));
  // A session that was removed and reopened in this batch may have repeated sequence numbers.
  std::ranges::sort(journaled_);
  const auto repeated = std::ranges::unique(journaled_);
  journaled_.erase(repeated.begin(), repeated.end());
  const std::size_t most = batch.bytes() + journal_bytes_ + kMaxConsolidatedBytes;
  for (auto it = journaled_.begin(); it != journaled_.end();) {
    const SessionId id = it->first;
    const auto end =
        std::find_if(it, journaled_.end(), [id](const Request& other) { return other.first != id; });
    if (const SessionState* session = sessions_.Find(id))
      PutRow(*session, {it, end}, batch.bytes() < most, batch);
    it = end;
  }
  journaled_.clear();
  journal_bytes_ = 0;
}

void StoredResponses::PutRow(const SessionState& session, std::span<const Request> requests,
                             bool may_consolidate, WriteBatch& batch) {
  const SessionId id = requests.front().first;
  std::string responses;
  std::uint64_t last = 0;
  for (const auto& [same, sequence] : requests) {
    const auto found = session.responses.find(sequence);
    if (found == session.responses.end()) continue;  // Already evicted.
    schema::AppendResponse(responses, sequence, found->second);
    last = sequence;
  }
  if (last == 0) return;
  const auto row =
      std::ranges::find_if(session.rows, [&](const auto& old) { return old.last <= session.acknowledged; });
  const std::size_t others = session.row_bytes - (row == session.rows.end() ? 0 : row->bytes);
  if (may_consolidate && others + responses.size() > 2 * session.bytes + kMaxStaleBytes)
    return ConsolidateRows(id, session, batch);
  const auto number = static_cast<std::size_t>(row - session.rows.begin());
  batch.Put(Family::kSession, schema::ResponsesRow(id, number), responses);
  sessions_.SetRow(id, number, {.last = last, .bytes = responses.size()});
}

// One cached response keeps its whole row alive. Without consolidation, a client could fill the disk with
// evicted responses.
void StoredResponses::ConsolidateRows(SessionId id, const SessionState& session, WriteBatch& batch) {
  CAIRN_PROBE("writer_gathers_answers");
  std::string responses;
  for (const auto& [sequence, response] : session.responses)
    schema::AppendResponse(responses, sequence, response);
  batch.Put(Family::kSession, schema::ResponsesRow(id, 0), responses);
  for (std::size_t number = 1; number < session.rows.size(); ++number) {
    batch.Delete(Family::kSession, schema::ResponsesRow(id, number));
  }
  sessions_.SetOnlyRow(id, {.last = session.responses.rbegin()->first, .bytes = responses.size()});
}

}  // namespace cairn::kv
