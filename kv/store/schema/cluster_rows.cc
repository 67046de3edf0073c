#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "cairn/command.pb.h"
#include "kv/store/schema/schema.h"
#include "raft/base/checksum.h"
#include "raft/base/status.h"
#include "raft/core/member_config.h"

namespace cairn::kv::schema {

// The alarms row: an encoded cairn.kv.v1.Alarms.

std::string EncodeAlarms(const Alarms& alarms) {
  v1::Alarms row;
  for (const Alarm& alarm : alarms.raised) {
    v1::RaisedAlarm& raised = *row.add_raised();
    raised.set_member_id(alarm.member);
    raised.set_type(static_cast<std::int32_t>(alarm.type));
  }
  for (const raft::NodeId id : alarms.low_on_disk) row.add_low_on_disk(id.value());
  for (const raft::NodeId id : alarms.quarantined) row.add_unfit(id.value());
  return row.SerializeAsString();
}

absl::StatusOr<Alarms> DecodeAlarms(std::string_view value) {
  v1::Alarms row;
  if (!row.ParseFromArray(value.data(), static_cast<int>(value.size()))) {
    return absl::DataLossError("store: the alarms cannot be decoded");
  }
  Alarms alarms;
  for (const v1::RaisedAlarm& raised : row.raised()) {
    alarms.raised.push_back({.member = raised.member_id(), .type = static_cast<AlarmType>(raised.type())});
  }
  std::ranges::sort(alarms.raised);
  for (const std::uint64_t id : row.low_on_disk()) alarms.low_on_disk.emplace_back(id);
  std::ranges::sort(alarms.low_on_disk);
  for (const std::uint64_t id : row.unfit()) alarms.quarantined.emplace_back(id);
  std::ranges::sort(alarms.quarantined);
  return alarms;
}

namespace {

// The members row: EncodeMembership() of the configuration with a cairn.kv.v1.MemberDirectory as its context.

MemberInfo MemberOf(const v1::MemberAttributes& attributes) {
  MemberInfo member{.id = raft::NodeId{attributes.member_id()},
                    .name = attributes.name(),
                    .client_urls = {attributes.client_urls().begin(), attributes.client_urls().end()},
                    .peer_urls = {attributes.peer_urls().begin(), attributes.peer_urls().end()},
                    .joining = attributes.joining(),
                    .enrolled = attributes.enrolled(),
                    .replaces = raft::NodeId{attributes.replaces()}};
  if (attributes.incarnation() != 0) member.incarnation = raft::Incarnation{attributes.incarnation()};
  return member;
}

void SetAttributes(const MemberInfo& member, v1::MemberAttributes& attributes) {
  attributes.set_member_id(member.id.value());
  attributes.set_name(member.name);
  for (const std::string& url : member.client_urls) attributes.add_client_urls(url);
  for (const std::string& url : member.peer_urls) attributes.add_peer_urls(url);
  attributes.set_incarnation(member.incarnation ? member.incarnation->value() : 0);
  attributes.set_joining(member.joining);
  attributes.set_enrolled(member.enrolled);
  attributes.set_replaces(member.replaces.value());
}

}  // namespace

std::string EncodeMemberDirectory(const Members& members) {
  v1::MemberDirectory directory;
  for (const MemberInfo& member : members.members) SetAttributes(member, *directory.add_members());
  for (const raft::NodeId id : members.removed) directory.add_removed(id.value());
  directory.set_declared_size(members.declared_size);
  for (const MemberInfo& member : members.retired) SetAttributes(member, *directory.add_retired());
  return directory.SerializeAsString();
}

std::string EncodeMembers(const Members& members) {
  return raft::EncodeMembership({.config = members.config, .context = EncodeMemberDirectory(members)});
}

std::uint64_t HashOfMembers(Members members) {
  members.retired.clear();
  return Checksum(EncodeMembers(members));
}

absl::StatusOr<Members> DecodeMembers(std::string_view value) {
  CAIRN_ASSIGN_OR_RETURN(raft::Membership membership, raft::DecodeMembership(value));
  v1::MemberDirectory directory;
  if (!directory.ParseFromString(membership.context)) {
    return absl::InvalidArgumentError("the context of a membership is not a directory of members");
  }
  Members members{.config = std::move(membership.config),
                  .members = {},
                  .removed = {},
                  .declared_size = directory.declared_size()};
  for (const std::uint64_t id : directory.removed()) members.removed.emplace_back(id);
  std::ranges::sort(members.removed);
  for (const v1::MemberAttributes& attributes : directory.members()) {
    MemberInfo& member = members.members.emplace_back(MemberOf(attributes));
    member.learner = members.config.IsLearner(member.id) && !member.joining;
  }
  for (const v1::MemberAttributes& attributes : directory.retired())
    members.retired.push_back(MemberOf(attributes));
  // IDs should be unique; a stable sort keeps the result deterministic if they are not.
  std::ranges::stable_sort(members.members, {}, &MemberInfo::id);
  return members;
}

}  // namespace cairn::kv::schema
