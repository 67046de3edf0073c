#include "kv/lease/session_book.h"

#include "raft/base/assert.h"

namespace cairn::kv {

Session& SessionBook::Get(SessionId id) {
  const auto found = sessions_.find(id);
  CAIRN_ASSERT(found != sessions_.end(), "no session {}", id);
  return *found->second;
}

void SessionBook::Add(SessionId id, Session session) {
  CAIRN_ASSERT(session.answers.empty(), "session {} starts with {} responses", id, session.answers.size());
  absl::MutexLock lock(&mu_);
  by_deadline_.emplace(session.deadline, id);
  const bool added = sessions_.try_emplace(id, std::make_unique<Session>(std::move(session))).second;
  CAIRN_ASSERT(added, "session {} opened twice", id);
}

void SessionBook::SetDeadline(SessionId id, ClusterTime deadline) {
  absl::MutexLock lock(&mu_);
  Session& session = Get(id);
  by_deadline_.erase({session.deadline, id});
  session.deadline = deadline;
  by_deadline_.emplace(deadline, id);
}

void SessionBook::Remove(SessionId id) {
  absl::MutexLock lock(&mu_);
  const Session& session = Get(id);
  answer_bytes_ -= session.bytes;
  by_deadline_.erase({session.deadline, id});
  sessions_.erase(id);
}

void SessionBook::Remember(SessionId id, std::uint64_t sequence, std::string answer) {
  Session& session = Get(id);
  CAIRN_ASSERT(sequence > session.answered, "{} of session {} is acknowledged up to {}", sequence, id,
               session.answered);
  const std::size_t bytes = RememberedBytes(answer.size());
  const auto [place, added] = session.answers.try_emplace(sequence);
  CAIRN_ASSERT(added, "{} of session {} is cached twice", sequence, id);
  place->second = std::move(answer);
  session.bytes += bytes;
  answer_bytes_ += bytes;
}

void SessionBook::Forget(SessionId id, std::uint64_t answered) {
  Session& session = Get(id);
  CAIRN_ASSERT(answered >= session.answered, "session {} was acknowledged up to {}, not {}", id,
               session.answered, answered);
  session.answered = answered;
  auto kept = session.answers.begin();
  for (; kept != session.answers.end() && kept->first <= answered; ++kept) {
    const std::size_t bytes = RememberedBytes(kept->second.size());
    session.bytes -= bytes;
    answer_bytes_ -= bytes;
  }
  session.answers.erase(session.answers.begin(), kept);
}

void SessionBook::SetRow(SessionId id, std::size_t number, Session::Row row) {
  Session& session = Get(id);
  if (session.rows.size() <= number) session.rows.resize(number + 1);
  session.row_bytes += row.bytes - session.rows[number].bytes;
  session.rows[number] = row;
}

void SessionBook::SetOnlyRow(SessionId id, Session::Row row) {
  Session& session = Get(id);
  session.rows = {row};
  session.row_bytes = row.bytes;
}

const Session* SessionBook::Find(SessionId id) const {
  const auto found = sessions_.find(id);
  return found == sessions_.end() ? nullptr : found->second.get();
}

std::size_t SessionBook::size() const {
  absl::MutexLock lock(&mu_);
  return by_deadline_.size();
}

std::vector<SessionId> SessionBook::DueBy(ClusterTime time, std::size_t max) const {
  std::vector<SessionId> due;
  absl::MutexLock lock(&mu_);
  for (const auto& [deadline, id] : by_deadline_) {
    if (deadline > time || due.size() == max) break;
    due.push_back(id);
  }
  return due;
}

}  // namespace cairn::kv
