#include "raft/transport/wire_convert.h"

namespace cairn::raft {
namespace {

void ToWire(const std::vector<NodeId>& ids, google::protobuf::RepeatedField<std::uint64_t>& out) {
  for (const NodeId id : ids) out.Add(id.value());
}

std::vector<NodeId> FromWire(const google::protobuf::RepeatedField<std::uint64_t>& in) {
  std::vector<NodeId> ids;
  ids.reserve(static_cast<std::size_t>(in.size()));
  for (const std::uint64_t id : in) ids.emplace_back(id);
  return ids;
}

using WireTerms = google::protobuf::RepeatedPtrField<wire::Lineage::TermStart>;

void ToWire(const std::vector<TermStart>& terms, WireTerms& out) {
  for (const TermStart& start : terms) {
    wire::Lineage::TermStart& added = *out.Add();
    added.set_term(start.id.term.value());
    added.set_index(start.id.index.value());
    added.set_nonce(start.nonce);
    added.set_previous_term(start.previous.value());
  }
}

std::vector<TermStart> FromWire(const WireTerms& in, std::size_t limit) {
  std::vector<TermStart> terms;
  for (const wire::Lineage::TermStart& start : in) {
    if (terms.size() == limit) break;
    terms.push_back({.id = {.term = Term{start.term()}, .index = Index{start.index()}},
                     .nonce = start.nonce(),
                     .previous = Term{start.previous_term()}});
  }
  return terms;
}

}  // namespace

void ToWire(const Lineage& lineage, wire::Lineage& out) {
  ToWire(lineage.committed, *out.mutable_committed());
  ToWire(lineage.terms, *out.mutable_terms());
  ToWire(lineage.uncommitted_terms, *out.mutable_uncommitted_terms());
  for (const auto& [id, incarnation] : lineage.incarnations) {
    wire::Lineage::Member& member = *out.add_members();
    member.set_id(id.value());
    member.set_incarnation(incarnation.value());
  }
  for (const NodeId id : lineage.other_history) out.add_other_history(id.value());
  for (const auto& [id, index] : lineage.acknowledged) {
    wire::Lineage::Acknowledged& added = *out.add_acknowledged();
    added.set_member(id.value());
    added.set_index(index.value());
  }
}

Lineage FromWire(const wire::Lineage& in) {
  Lineage lineage{.committed = FromWire(in.committed()),
                  .terms = FromWire(in.terms(), Lineage::kMaxTerms),
                  .uncommitted_terms = FromWire(in.uncommitted_terms(), Lineage::kMaxUncommittedTerms)};
  for (const wire::Lineage::Member& member : in.members()) {
    if (lineage.incarnations.size() == Lineage::kMaxIncarnations) break;
    lineage.incarnations.emplace(NodeId{member.id()}, Incarnation{member.incarnation()});
  }
  for (const std::uint64_t id : in.other_history()) {
    if (lineage.other_history.size() < Lineage::kMaxIncarnations) lineage.other_history.emplace(id);
  }
  for (const wire::Lineage::Acknowledged& each : in.acknowledged()) {
    if (lineage.acknowledged.size() < Lineage::kMaxIncarnations)
      lineage.acknowledged.emplace(each.member(), each.index());
  }
  return lineage;
}

void ToWire(const Hello& hello, wire::Hello& out) {
  out.set_protocol(hello.protocol);
  out.set_cluster(hello.cluster.value());
  out.set_member(hello.member.value());
  out.set_receiver(hello.receiver.value());
  out.set_incarnation(hello.incarnation.value());
  out.set_run(hello.run.value());
  out.set_last_index(hello.last.value());
  out.set_token_checksum(hello.token_checksum);
  out.set_knows_calls(true);
  out.set_receiver_tag(hello.receiver_tag);
  out.set_service_version(hello.is_too_old ? 0 : 1);
  if (hello.lineage != Lineage()) ToWire(hello.lineage, *out.mutable_lineage());
}

Hello FromWire(const wire::Hello& in) {
  return {.protocol = in.protocol(),
          .cluster = ClusterId{in.cluster()},
          .member = NodeId{in.member()},
          .receiver = NodeId{in.receiver()},
          .incarnation = Incarnation{in.incarnation()},
          .lineage = FromWire(in.lineage()),
          .run = RunId{in.run()},
          .last = Index{in.last_index()},
          .token_checksum = in.token_checksum(),
          .is_too_old = in.service_version() == 0,
          .receiver_tag = in.receiver_tag()};
}

void ToWire(const EntryId& id, wire::EntryId& out) {
  out.set_term(id.term.value());
  out.set_index(id.index.value());
}

EntryId FromWire(const wire::EntryId& in) { return {.term = Term{in.term()}, .index = Index{in.index()}}; }

void ToWire(const SnapshotMeta& meta, wire::SnapshotMeta& out) {
  ToWire(meta.last, *out.mutable_last());
  ToWire(meta.config.voters, *out.mutable_voters());
  ToWire(meta.config.outgoing, *out.mutable_outgoing());
  ToWire(meta.config.learners, *out.mutable_learners());
  ToWire(meta.config.learners_next, *out.mutable_learners_next());
  out.set_time(meta.time.value());
}

SnapshotMeta FromWire(const wire::SnapshotMeta& in) {
  return {.last = FromWire(in.last()),
          .config = {.voters = FromWire(in.voters()),
                     .outgoing = FromWire(in.outgoing()),
                     .learners = FromWire(in.learners()),
                     .learners_next = FromWire(in.learners_next())},
          .time = ClusterTime{in.time()}};
}

}  // namespace cairn::raft
