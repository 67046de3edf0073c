#include "kv/store/schema/follow_rows.h"

#include "cairn/command.pb.h"

namespace cairn::kv::schema {

std::string EncodeFollow(const FollowState& state) {
  v1::FollowState stored;
  stored.set_version(state.version);
  stored.set_phase(static_cast<std::uint32_t>(state.phase));
  stored.set_source_cluster_id(state.source_cluster_id);
  stored.set_fence_base(state.fence_base);
  stored.set_attempt(state.attempt);
  stored.set_failure(state.failure);
  stored.set_final_revision(state.final_revision.value());
  stored.set_auth_fingerprint(state.auth_fingerprint);
  stored.set_diverged(state.diverged);
  return stored.SerializeAsString();
}

absl::StatusOr<FollowState> DecodeFollow(std::string_view value) {
  v1::FollowState stored;
  if (!stored.ParseFromArray(value.data(), static_cast<int>(value.size())) ||
      stored.phase() > static_cast<std::uint32_t>(FollowPhase::kComplete)) {
    return absl::DataLossError("store: the state of following etcd cannot be decoded");
  }
  return FollowState{.version = stored.version(),
                     .phase = static_cast<FollowPhase>(stored.phase()),
                     .source_cluster_id = stored.source_cluster_id(),
                     .fence_base = stored.fence_base(),
                     .attempt = stored.attempt(),
                     .failure = stored.failure(),
                     .final_revision = Revision{stored.final_revision()},
                     .auth_fingerprint = stored.auth_fingerprint(),
                     .diverged = stored.diverged()};
}

std::string CommandPartRow(std::uint32_t number) { return "follow/part/" + std::to_string(number); }

}  // namespace cairn::kv::schema
