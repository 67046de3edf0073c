#pragma once

#include <memory>

#include "kv/lease/lease_book.h"
#include "kv/lease/session_book.h"

namespace cairn::kv {

// What ends by itself, and the cluster time of the last applied entry, as far as one member has got.
struct LeaseState {
  std::shared_ptr<const LeaseBook> book;  // Goes on changing, as the next.
  std::shared_ptr<const SessionBook> sessions;
  ClusterTime time;
  bool held = false;  // Nothing ends, whatever the time: the CORRUPT alarm is on.
};

}  // namespace cairn::kv
