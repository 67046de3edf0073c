#pragma once

#include "kv/api/protocol/methods.h"

namespace cairn::kv::api {

// Each adds the rows of the source file that implements them.
void AddKvMethods(MethodTable& methods);
void AddRangeStream(MethodTable& methods);
void AddWatchStream(MethodTable& methods);
void AddLeaseMethods(MethodTable& methods);
void AddKeepAliveStream(MethodTable& methods);
void AddClusterMethods(MethodTable& methods);
void AddMemberChangesMethods(MethodTable& methods);
void AddMaintenanceMethods(MethodTable& methods);
void AddSnapshotStream(MethodTable& methods);
void AddAuthMethods(MethodTable& methods);
void AddLockMethods(MethodTable& methods);
void AddElectionMethods(MethodTable& methods);
void AddHealthMethods(MethodTable& methods);
void AddHistoryMethods(MethodTable& methods);
void AddSessionMethods(MethodTable& methods);
void AddPipelineStream(MethodTable& methods);

// The RPCs that a member has without any feature.
inline void AddCoreMethods(MethodTable& methods) {
  for (const auto add :
       {AddKvMethods, AddRangeStream, AddWatchStream, AddLeaseMethods, AddKeepAliveStream, AddClusterMethods,
        AddMemberChangesMethods, AddMaintenanceMethods, AddSnapshotStream, AddAuthMethods, AddLockMethods,
        AddElectionMethods, AddHealthMethods, AddHistoryMethods, AddSessionMethods, AddPipelineStream})
    add(methods);
}

}  // namespace cairn::kv::api
