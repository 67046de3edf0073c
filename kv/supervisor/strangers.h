#pragma once

#include <map>
#include <string>
#include <vector>

#include "cairn/diagnosis.pb.h"
#include "kv/supervisor/step.h"

namespace cairn::kv::supervisor {

// The processes outside the cluster that keep calling this member, for its log and for `doctor`.
class Strangers {
 public:
  using Stranger = cairn::v1::MemberDetails::Stranger;
  struct Sighting {
    Stranger::Kind kind;
    raft::NodeId member = {};  // The member that the stranger resembles.
    raft::RunId run = {};
    std::string name;
    std::string url;
    std::string evidence = {};
  };

  void Note(const Sighting& sighting, Time now);
  void Run(const Step& step);  // Logs the new ones, and forgets those that have gone or were admitted.
  // Whether the member's present process waited as a copy while the one before it still ran.
  [[nodiscard]] bool WasCopy(const Facts& facts, raft::NodeId member) const;
  void Describe(Time now, cairn::v1::MemberDetails& details) const;

 private:
  struct Known {
    Stranger stranger;
    raft::RunId run;
    Time first;
    Time last;
    bool is_reported = false;
    raft::Index match = {};       // On the leader: the member's, at the last step.
    raft::RunId ran_beside = {};  // `run`, once another process of the member was seen to run beside it.
  };

  void NoteOverlaps(const Step& step);

  std::vector<Known> known_;
  std::map<raft::NodeId, raft::RunId> admitted_copies_;
};

}  // namespace cairn::kv::supervisor
