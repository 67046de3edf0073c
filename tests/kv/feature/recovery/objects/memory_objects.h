#pragma once

#include <functional>
#include <map>
#include <mutex>
#include <set>
#include <utility>

#include "kv/feature/recovery/objects/object_store.h"

namespace cairn::kv::recovery {

// An ObjectStore in memory. Its pieces are small, so that tests cross their boundaries.
class MemoryObjects final : public ObjectStore {
 public:
  // Runs before "write", "append", "commit", "read", "list" and "delete", and fails them with its error.
  // An error for "committed" is a lost response: the object exists.
  using Fault = std::function<absl::Status(std::string_view operation, const std::string& name)>;

  void SetFault(Fault fault) {
    const std::scoped_lock lock(mu_);
    fault_ = std::move(fault);
  }

  std::map<std::string, std::string> Contents() {
    const std::scoped_lock lock(mu_);
    return objects_;
  }

  absl::StatusOr<std::unique_ptr<ObjectWriter>> Write(const std::string& name, std::uint64_t) override {
    CAIRN_RETURN_IF_ERROR(Inject("write", name));
    return std::make_unique<Writer>(*this, name);
  }

  absl::StatusOr<std::unique_ptr<ObjectReader>> Read(const std::string& name) override {
    CAIRN_RETURN_IF_ERROR(Inject("read", name));
    const std::scoped_lock lock(mu_);
    if (!objects_.contains(name)) return absl::NotFoundError(name + " is missing");
    return std::make_unique<Reader>(objects_[name]);
  }

  absl::StatusOr<std::vector<ObjectInfo>> ListAll(const std::string& prefix) override {
    CAIRN_RETURN_IF_ERROR(Inject("list", prefix));
    const std::scoped_lock lock(mu_);
    std::vector<ObjectInfo> all;
    for (const auto& [name, bytes] : objects_) {
      if (name.starts_with(prefix)) all.push_back({.name = name, .stored_bytes = bytes.size()});
    }
    return all;
  }

  absl::StatusOr<std::vector<std::string>> ListFolders(const std::string& folder) override {
    CAIRN_ASSIGN_OR_RETURN(const std::vector<ObjectInfo> all, ListAll(folder));
    std::set<std::string> folders;
    for (const ObjectInfo& each : all) {
      const std::size_t slash = each.name.find('/', folder.size());
      if (slash != std::string::npos) folders.insert(each.name.substr(folder.size(), slash - folder.size()));
    }
    return std::vector(folders.begin(), folders.end());
  }

  absl::Status Delete(const std::string& name) override {
    CAIRN_RETURN_IF_ERROR(Inject("delete", name));
    const std::scoped_lock lock(mu_);
    objects_.erase(name);
    return absl::OkStatus();
  }

  absl::Status DiscardUnfinished(const std::string&, absl::Time) override { return absl::OkStatus(); }
  void Cancel() override {}  // Nothing blocks.
  [[nodiscard]] std::size_t read_ahead() const override { return read_ahead_; }
  void set_read_ahead(std::size_t objects) { read_ahead_ = objects; }

 private:
  class Writer final : public ObjectWriter {
   public:
    Writer(MemoryObjects& store, std::string name) : store_(store), name_(std::move(name)) {}

    absl::Status Append(std::string_view bytes) override {
      bytes_ += bytes;
      return store_.Inject("append", name_);
    }

    absl::Status Commit() override {
      CAIRN_RETURN_IF_ERROR(store_.Inject("commit", name_));
      {
        const std::scoped_lock lock(store_.mu_);
        store_.objects_[name_] = bytes_;
      }
      return store_.Inject("committed", name_);
    }

   private:
    MemoryObjects& store_;
    std::string name_;
    std::string bytes_;
  };

  class Reader final : public ObjectReader {
   public:
    explicit Reader(std::string bytes) : bytes_(std::move(bytes)) {}

    absl::StatusOr<std::string> Next() override {
      std::string piece = bytes_.substr(offset_, offset_ == 0 ? 5 : 4099);
      offset_ += piece.size();
      return piece;
    }

   private:
    std::string bytes_;
    std::size_t offset_ = 0;
  };

  absl::Status Inject(std::string_view operation, const std::string& name) {
    std::unique_lock lock(mu_);
    const Fault fault = fault_;
    lock.unlock();
    return fault ? fault(operation, name) : absl::OkStatus();
  }

  std::size_t read_ahead_ = 0;
  std::mutex mu_;
  Fault fault_;
  std::map<std::string, std::string> objects_;
};

}  // namespace cairn::kv::recovery
