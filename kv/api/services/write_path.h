#pragma once

#include <cstdint>

#include "kv/api/backend/write.h"
#include "kv/api/rpc/unary_call.h"

// What a write passes between its validation and the log (docs/internals/space.md).
namespace cairn::kv::api {

enum class Admission : std::uint8_t {
  kReady,         // It may be proposed now.
  kWaitsForDisk,  // It needs AwaitDiskSpace() first.
  kNoSpace,
  kNeedsAlarm,  // It is the first to exceed the quota, and fails once NOSPACE is raised. Never in a session.
};

// Decides for unary calls and pipelines alike, by the quota and the disks. Never blocks. With kReady, `claim`
// holds the write's disk space; without a `claim`, no write is ready.
//
// Only the applier recognizes a retry in a session, which must get its first result. So if such a write is
// the first to exceed the quota, the alarm is proposed ahead of it, and the applier decides. After kNoSpace
// its caller proposes kPlaceholderTxn for the same reason.
Admission AdmitWrite(Backend& backend, const CallerIdentity& caller, const Write& write, bool in_session,
                     SpaceAccount::Claim* claim);

// Takes a unary call's write through the next two, proposes the request as it was received, and responds.
Task ServeWrite(UnaryCall& call, Write write);

Task CheckPolicy(UnaryCall& call, const Write& write);  // Asks ApiDependencies::write_policy.

// Acts on AdmitWrite(), and fails with "no space" if the write does not fit. One that is too large to propose
// fails as such and raises no alarm; neither does one that the applier will deny.
Task ReserveSpace(UnaryCall& call, const Write& write);

}  // namespace cairn::kv::api
