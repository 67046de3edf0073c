#include "raft/transport/handshake.h"

#include <fmt/format.h>

#include "raft/base/status.h"

namespace cairn::raft {
namespace {

absl::Status LostItsData(NodeId member, Incarnation actual, NodeId witness, Incarnation recorded) {
  return absl::FailedPreconditionError(fmt::format(
      "member {:x} lost its data (its incarnation is {:x}, member {:x} knows it with {:x}): put a new "
      "member in its place ('cairnctl member replace'); if this cluster has never had a leader, empty the "
      "data directories of all members",
      member, actual, witness, recorded));
}

}  // namespace

Hello MakeHello(const HandshakeIdentity& self, NodeId receiver) {
  return {.protocol = Hello::kProtocol,
          .cluster = self.cluster,
          .member = self.self,
          .receiver = receiver,
          .incarnation = self.incarnation,
          .lineage = self.lineage != nullptr ? self.lineage->Describe() : Lineage(),
          .run = self.run,
          .last = self.lineage != nullptr ? self.lineage->last_index() : Index{},
          .token_checksum = self.token_checksum};
}

absl::Status CheckHello(const HandshakeIdentity& self, const Hello& hello, const KnownMember& known) {
  if (hello.protocol != Hello::kProtocol) {
    return absl::FailedPreconditionError(fmt::format(
        "member {:x} speaks version {} of the peer protocol and member {:x} version {}: run versions of "
        "cairn that go together",
        hello.member, hello.protocol, self.self, Hello::kProtocol));
  }
  if (hello.cluster != self.cluster) {
    return absl::FailedPreconditionError(fmt::format(
        "member {:x} belongs to cluster {:x} and member {:x} to cluster {:x}: the peer URLs of one of "
        "them lead to the wrong cluster, its data directory is another cluster's, or they first started with "
        "different values of --initial-cluster or --initial-cluster-token",
        hello.member, hello.cluster, self.self, self.cluster));
  }
  if (hello.is_too_old) {
    return absl::FailedPreconditionError(fmt::format(
        "member {:x} runs a release before 0.8.0, and member {:x} cannot run beside it: stop all members and "
        "upgrade them, or upgrade to 0.8.0 first",
        hello.member, self.self));
  }
  if (hello.receiver != self.self) {
    return absl::FailedPreconditionError(
        fmt::format("member {:x} looks for member {:x} where member {:x} listens: check the peer URLs",
                    hello.member, hello.receiver, self.self));
  }
  if (hello.member == self.self) {
    return absl::FailedPreconditionError(fmt::format(
        "member {:x} is dialled by a second node with its identity: one of two data directories is a copy; "
        "stop the node that uses it",
        self.self));
  }
  // Two processes of one member could vote twice, so the one that is connected stays. The owner ends the
  // stream of a process that has gone. A copy's lineage says nothing about the member.
  if (known.connected && known.connected != hello.run) {
    return absl::FailedPreconditionError(
        fmt::format("member {:x} {}: either this one has a copy of its data directory, or it has just "
                    "restarted and the previous stream has yet to time out",
                    hello.member, kConnectedElsewhere));
  }
  // Comes first, because a removal in another history says nothing about the sender's data.
  if (self.lineage != nullptr) CAIRN_RETURN_IF_ERROR(self.lineage->Check(hello.member, hello.lineage));
  if (known.removed) {
    return absl::PermissionDeniedError(fmt::format(
        "member {:x} was removed from cluster {:x}: to use its machine again, add a member and start it with "
        "an empty data directory and --initial-cluster-state=existing",
        hello.member, self.cluster));
  }
  if (known.incarnation && *known.incarnation != hello.incarnation)
    return LostItsData(hello.member, hello.incarnation, self.self, *known.incarnation);
  if (self.lineage == nullptr) return absl::OkStatus();
  // The sender rejects this member in turn. After a restore, its incarnation and its commits must not stay.
  const auto own = hello.lineage.incarnations.find(self.self);
  if (own != hello.lineage.incarnations.end() && own->second != self.incarnation &&
      !self.lineage->log_is_empty())
    return LostItsData(self.self, self.incarnation, hello.member, own->second);
  return self.lineage->Accept(hello.member, hello.lineage);
}

}  // namespace cairn::raft
