#pragma once

#include "cairn/members.grpc.pb.h"
#include "cairn/session.grpc.pb.h"
#include "etcd/rpc.grpc.pb.h"

// The generated API types, under short namespace names.
namespace cairn::kv::client {

namespace pb = ::etcdserverpb;
namespace v1 = ::cairn::v1;  // Not kv::v1, which is replicated.

}  // namespace cairn::kv::client
