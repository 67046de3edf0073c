#include "jepsen/cluster/archive_destination.h"

#include <unistd.h>

#include <cerrno>

#include "raft/base/files.h"
#include "raft/base/status.h"

namespace cairn::jepsen {

absl::Status ArchiveDestination::Create() const {
  CAIRN_RETURN_IF_ERROR(files::MakeDirectory(directory_ + "/objects"));
  CAIRN_RETURN_IF_ERROR(files::Replace(directory_, "key", std::string(64, '7')));
  return Set(State::kWorking);
}

absl::Status ArchiveDestination::Set(State state) const {
  const char* const broken = state == State::kFailing ? "key" : "absent";
  const std::string fresh = directory_ + "/link.new";
  if (::symlink(state == State::kWorking ? "objects" : broken, fresh.c_str()) != 0)
    return absl::ErrnoToStatus(errno, "cannot create " + fresh);
  return files::Rename(fresh, directory_ + "/link");
}

std::vector<std::string> ArchiveDestination::flags() const {
  return {"--archive=" + directory_ + "/link", key_flag()};
}

}  // namespace cairn::jepsen
