#pragma once

#include <absl/status/status.h>

namespace cairn::kv {

class OrderedKv;

// Makes the store one of schema::kFormat, or goes on with that after a crash. From the first write on an
// older program refuses it. Failed precondition if this program does not know its format. Before anything
// else reads or writes it.
//
// Up to format 3 answers had no journal, which is as good as an empty one. Up to format 2 the rows of
// `versions` stood in `index`. Format 1 had a row for every answer of a session; those are gathered when they
// are loaded.
absl::Status UpgradeFormat(OrderedKv& kv);

}  // namespace cairn::kv
