#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/status.h>

#include <string>

#include "jepsen/history/foreign/jepsen_event.h"
#include "jepsen/history/form.h"

namespace cairn::jepsen {

// Reads what clients did out of a file of Jepsen's, event by event; the nemesis is passed over. What `take`
// refuses ends it, with the file and the line before the reason.
//
// kJepsenLog: lines as "INFO  jepsen.util - 3<tab>:ok<tab>:write<tab>4", with or without what stands before
// the process; what others logged is passed over. kJepsenEdn: maps, {:process 3, :type :ok, :f :write,
// :value 4}, or lists, [3 :ok :write 4]; one after the other, or all in a list.
absl::Status ReadJepsenEvents(const std::string& path, Form form,
                              absl::FunctionRef<absl::Status(JepsenEvent event)> take);

}  // namespace cairn::jepsen
