#pragma once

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
  void Describe(Time now, cairn::v1::MemberDetails& details) const;

 private:
  struct Known {
    Stranger stranger;
    raft::RunId run;
    Time first;
    Time last;
    bool is_reported = false;
  };

  std::vector<Known> known_;
};

}  // namespace cairn::kv::supervisor
