#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace cairn::kv::profile {

// An executable segment of this process.
struct Mapping {
  std::uintptr_t start = 0;
  std::uintptr_t limit = 0;
  std::uint64_t file_offset = 0;
  std::uintptr_t load_bias = 0;
  std::string_view file = {};
};

std::vector<Mapping> ExecutableMappings();  // The main program comes first.

// Gives each address the mangled name of its function, if the program's symbol table or a library's exports
// have it. Reads the table once, where absl::Symbolize() would read it for each address.
void NameFunctions(std::map<std::uintptr_t, std::string>& names, const Mapping& program);

}  // namespace cairn::kv::profile
