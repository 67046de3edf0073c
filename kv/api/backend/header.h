#pragma once

#include "etcd/rpc.pb.h"
#include "kv/api/backend/backend.h"

namespace cairn::kv::api {

// Sets this member's header in a protobuf response.
template <class Response>
void FillHeader(const Backend& backend, Revision revision, Response& response) {
  const HeaderFields fields = backend.Header(revision);
  etcdserverpb::ResponseHeader& header = *response.mutable_header();
  header.set_cluster_id(fields.cluster_id);
  header.set_member_id(fields.member_id);
  header.set_revision(fields.revision);
  header.set_raft_term(fields.raft_term);
  header.set_leader_id(fields.leader_id);
}

}  // namespace cairn::kv::api
