#pragma once

#include <memory>
#include <string>

#include "cmd/cairnctl/cli/flags.h"
#include "kv/feature/recovery/objects/open_store.h"

namespace cairn::ctl {

// The flags of a command that reads an archive.
struct ArchiveFlags {
  std::string url;
  std::string key_file;
  std::string history;

  void AddTo(FlagSet& flags) {
    flags.Add("archive", &url, "as cairnd's: s3://BUCKET/PREFIX or file:///PATH")
        .Add("archive-key-file", &key_file, "as cairnd's: the key of an encrypted archive or backup")
        .Add("archive-history", &history, "one of the histories that `archive status` lists");
  }

  [[nodiscard]] absl::StatusOr<std::unique_ptr<kv::recovery::ObjectStore>> Open() const {
    return kv::recovery::OpenObjectStore({.url = url, .key_file = key_file});
  }
};

}  // namespace cairn::ctl
