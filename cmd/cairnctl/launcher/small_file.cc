#include "cmd/cairnctl/launcher/small_file.h"

#include <fmt/format.h>

#include <cerrno>
#include <cstdio>
#include <fstream>
#include <system_error>

#include "raft/base/errno_text.h"
#include "raft/base/files.h"

namespace cairn::ctl {

std::string ReadSmallFile(const std::filesystem::path& path) {
  const files::FileHead file = files::ReadHead(path.string(), 64 << 10);
  return file.error != 0 ? "" : file.bytes.substr(0, file.bytes.find_last_not_of("\r\n") + 1);
}

absl::Status WriteSmallFile(const std::filesystem::path& path, const std::string& text) {
  const std::string temporary = path.string() + ".tmp";
  std::ofstream file(temporary);
  file << text << '\n';
  file.close();
  if (file && std::rename(temporary.c_str(), path.c_str()) == 0) return absl::OkStatus();
  return absl::UnavailableError(fmt::format("cannot write {}: {}", path.string(), ErrnoText(errno)));
}

absl::Status EnsureDirectory(const std::filesystem::path& path) {
  std::error_code error;
  std::filesystem::create_directories(path, error);
  if (!error) return absl::OkStatus();
  return absl::UnavailableError(fmt::format("cannot create {}: {}", path.string(), error.message()));
}

}  // namespace cairn::ctl
