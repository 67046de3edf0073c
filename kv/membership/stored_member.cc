#include "kv/membership/stored_member.h"

#include <fmt/format.h>

#include <algorithm>

#include "kv/telemetry/log/log.h"
#include "raft/base/join_text.h"

namespace cairn::kv {

absl::Status CheckStoreHasMembers(const Members& stored, const std::string& store_path) {
  if (!stored.members.empty()) return absl::OkStatus();
  return absl::DataLossError(fmt::format("{} has lost its contents", store_path));
}

absl::Status CheckNotAnotherMember(const Members& stored, raft::NodeId self, const Settings& settings) {
  const auto is_advertised = [&settings](const MemberInfo& member) {
    return std::ranges::find_first_of(member.peer_urls, settings.advertise_peer_urls) !=
           member.peer_urls.end();
  };
  const MemberInfo* const own = stored.Find(self);
  if (own == nullptr || is_advertised(*own)) return absl::OkStatus();
  const auto other = std::ranges::find_if(stored.members, is_advertised);
  if (other != stored.members.end() && own->name != settings.name &&
      (other->name.empty() || other->name == settings.name)) {
    return absl::FailedPreconditionError(
        fmt::format("{} belongs to member {:016x}, but the name and peer URL are those of member {:016x}; "
                    "give that member's own --data-dir",
                    settings.data_directory, self.value(), other->id.value()));
  }
  LogInfo("peers use the stored URLs of this member; 'cairnctl member update' changes them",
          {{"urls", JoinText(own->peer_urls, ",")}});
  return absl::OkStatus();
}

}  // namespace cairn::kv
