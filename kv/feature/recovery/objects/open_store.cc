#include "kv/feature/recovery/objects/open_store.h"

#include "kv/config/urls.h"
#include "kv/feature/recovery/objects/directory_store.h"
#include "kv/feature/recovery/objects/s3/s3_store.h"

namespace cairn::kv::recovery {

absl::StatusOr<std::unique_ptr<ObjectStore>> OpenObjectStore(const ObjectStoreOptions& options) {
  CAIRN_ASSIGN_OR_RETURN(std::optional<ObjectKey> key, ReadOptionalKey(options.key_file));
  return OpenObjectStore(options, std::move(key));
}

absl::StatusOr<std::unique_ptr<ObjectStore>> OpenObjectStore(const ObjectStoreOptions& options,
                                                             std::optional<ObjectKey> key) {
  CAIRN_ASSIGN_OR_RETURN(const ObjectUrl url, ParseObjectUrl(options.url));
  return WithEncryption(
      url.bucket.empty() ? MakeDirectoryStore(url.path, options) : s3::MakeStore(url, options.timeout),
      std::move(key));
}

}  // namespace cairn::kv::recovery
