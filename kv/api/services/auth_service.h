#pragma once

#include "kv/api/rpc/unary_call.h"

// etcdserverpb.Auth and cairn.v1.Tokens.
namespace cairn::kv::api {

// Responds to Authenticate with a token. REQUIRES: the caller of this has checked the password.
Task ServeVerifiedLogin(UnaryCall& call);

}  // namespace cairn::kv::api
