#include "kv/lease/session_table.h"

#include "raft/base/assert.h"

namespace cairn::kv {

SessionState& SessionTable::Get(SessionId id) {
  const auto found = sessions_.find(id);
  CAIRN_ASSERT(found != sessions_.end(), "no session {}", id);
  return *found->second;
}

void SessionTable::Add(SessionId id, SessionState session) {
  CAIRN_ASSERT(session.responses.empty(), "session {} starts with {} responses", id,
               session.responses.size());
  absl::MutexLock lock(&mu_);
  by_deadline_.emplace(session.deadline, id);
  const bool added = sessions_.try_emplace(id, std::make_unique<SessionState>(std::move(session))).second;
  CAIRN_ASSERT(added, "session {} opened twice", id);
}

void SessionTable::SetDeadline(SessionId id, ClusterTime deadline) {
  absl::MutexLock lock(&mu_);
  SessionState& session = Get(id);
  by_deadline_.erase({session.deadline, id});
  session.deadline = deadline;
  by_deadline_.emplace(deadline, id);
}

void SessionTable::Remove(SessionId id) {
  absl::MutexLock lock(&mu_);
  const SessionState& session = Get(id);
  response_bytes_ -= session.bytes;
  by_deadline_.erase({session.deadline, id});
  sessions_.erase(id);
}

void SessionTable::CacheResponse(SessionId id, std::uint64_t sequence, std::string response) {
  SessionState& session = Get(id);
  CAIRN_ASSERT(sequence > session.acknowledged, "{} of session {} is acknowledged up to {}", sequence, id,
               session.acknowledged);
  const std::size_t bytes = CachedResponseBytes(response.size());
  const auto [it, added] = session.responses.try_emplace(sequence);
  CAIRN_ASSERT(added, "{} of session {} is cached twice", sequence, id);
  it->second = std::move(response);
  session.bytes += bytes;
  response_bytes_ += bytes;
}

void SessionTable::Acknowledge(SessionId id, std::uint64_t acknowledged) {
  SessionState& session = Get(id);
  CAIRN_ASSERT(acknowledged >= session.acknowledged, "session {} was acknowledged up to {}, not {}", id,
               session.acknowledged, acknowledged);
  session.acknowledged = acknowledged;
  auto kept = session.responses.begin();
  for (; kept != session.responses.end() && kept->first <= acknowledged; ++kept) {
    const std::size_t bytes = CachedResponseBytes(kept->second.size());
    session.bytes -= bytes;
    response_bytes_ -= bytes;
  }
  session.responses.erase(session.responses.begin(), kept);
}

void SessionTable::SetRow(SessionId id, std::size_t number, SessionState::Row row) {
  SessionState& session = Get(id);
  if (session.rows.size() <= number) session.rows.resize(number + 1);
  session.row_bytes += row.bytes - session.rows[number].bytes;
  session.rows[number] = row;
}

void SessionTable::SetOnlyRow(SessionId id, SessionState::Row row) {
  SessionState& session = Get(id);
  session.rows = {row};
  session.row_bytes = row.bytes;
}

const SessionState* SessionTable::Find(SessionId id) const {
  const auto found = sessions_.find(id);
  return found == sessions_.end() ? nullptr : found->second.get();
}

std::size_t SessionTable::size() const {
  absl::MutexLock lock(&mu_);
  return by_deadline_.size();
}

std::vector<SessionId> SessionTable::DueBy(ClusterTime time, std::size_t max) const {
  std::vector<SessionId> due;
  absl::MutexLock lock(&mu_);
  for (const auto& [deadline, id] : by_deadline_) {
    if (deadline > time || due.size() == max) break;
    due.push_back(id);
  }
  return due;
}

}  // namespace cairn::kv
