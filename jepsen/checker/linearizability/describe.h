#pragma once

#include <string>

#include "jepsen/history/key_history.h"

namespace cairn::jepsen {

// Formatting of operations and values for verdicts.

// "nothing", or the value in quotes if it is not a plain word.
std::string NameOf(TextId value, const TextPool& texts);

// "process 3 (get k1: 7, at revision 12)".
std::string Describe(const KeyOperation& operation, const TextPool& texts);

}  // namespace cairn::jepsen
