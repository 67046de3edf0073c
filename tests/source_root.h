#pragma once

#include <string>

namespace cairn {

// The root of the clone, for tests that read golden files or traces. Only a generated source has the path
// (cmake/CairnTests.cmake), so that ccache can serve the tests of one clone to another.
std::string SourceRoot();

}  // namespace cairn
