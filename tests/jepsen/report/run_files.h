#pragma once

#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>
#include <string_view>

#include "tests/kv/store/temp_directory.h"

namespace cairn::jepsen::report {

// A temporary run directory for synthetic files.
class RunFiles {
 public:
  void Write(std::string_view name, std::string_view text) const {
    std::ofstream(folder() / name, std::ios::binary) << text;
  }

  std::string Read(std::string_view name) const {
    std::ifstream file(folder() / name, std::ios::binary);
    return {std::istreambuf_iterator<char>(file), std::istreambuf_iterator<char>()};
  }

  std::filesystem::path folder() const { return directory_.path(); }

 private:
  kv::test::TempDirectory directory_;
};

}  // namespace cairn::jepsen::report
