#include "kv/api/access/audit_log.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <map>
#include <nlohmann/json.hpp>
#include <set>

#include "tests/kv/store/temp_directory.h"

namespace cairn::kv::api {
namespace {

class AuditFile : public ::testing::Test {
 protected:
  struct Counts {
    int written = 0;
    int omitted = 0;
  };

  [[nodiscard]] std::unique_ptr<AuditLog> Open(std::size_t backlog_bytes) const {
    std::filesystem::create_directory(folder_);
    return AuditLog::Open({.outputs = {folder_ + "/audit"}, .backlog_bytes = backlog_bytes}).value();
  }

  [[nodiscard]] std::map<std::string, Counts> CountsByUser() const {
    std::map<std::string, Counts> counts;
    std::ifstream file(folder_ + "/audit");
    for (std::string line; std::getline(file, line);) {
      const auto record = nlohmann::json::parse(line);
      Counts& own = counts[record.at("user")];
      record.contains("omitted") ? own.omitted += record.at("omitted").get<int>() : ++own.written;
    }
    return counts;
  }

  const kv::test::TempDirectory directory_;
  const std::string folder_ = directory_.path() + "/logs";
};

TEST_F(AuditFile, ATornRecordOfAnEarlierProcessKeepsItsLine) {
  std::filesystem::create_directory(folder_);
  std::ofstream(folder_ + "/audit") << R"({"time":)";
  for (int start = 0; start < 2; ++start) Open(1 << 20)->Append({.method = "Put", .user = "ann"});
  std::ifstream file(folder_ + "/audit");
  std::vector<bool> is_json;
  for (std::string line; std::getline(file, line);) is_json.push_back(nlohmann::json::accept(line));
  EXPECT_EQ(is_json, (std::vector{false, true, true}));
}

TEST_F(AuditFile, AFloodOfDenialsIsCountedAndHidesNobody) {
  auto log = Open(1 << 20);
  for (int i = 0; i < 5000; ++i) {
    const std::string address = "192.0.2.1:" + std::to_string(i);
    log->Append({.user = i % 100 == 99 ? "quiet" : "noisy",
                 .address = address,
                 .result = absl::PermissionDeniedError(""),
                 .denied = true});
  }
  EXPECT_EQ(log->problem(), "");
  log.reset();
  const auto counts = CountsByUser();
  EXPECT_EQ(counts.at("quiet").written, 50);
  EXPECT_GT(counts.at("noisy").omitted, 0);
  EXPECT_EQ(counts.at("noisy").written + counts.at("noisy").omitted, 4950);
}

TEST_F(AuditFile, AFailingOutputLosesOnlyTheNoisiestRecordsAndSaysSo) {
  auto log = Open(100'000);
  std::filesystem::remove_all(folder_);
  for (int i = 0; i < 5000; ++i) log->Append({.user = i % 100 == 99 ? "quiet" : "noisy"});
  const auto dropped = static_cast<int>(log->dropped());
  EXPECT_GT(dropped, 4000);
  EXPECT_NE(log->problem().find("were lost"), std::string::npos);
  std::filesystem::create_directory(folder_);
  log.reset();
  const auto counts = CountsByUser();
  EXPECT_EQ(counts.at("quiet").written, 50);
  EXPECT_EQ(counts.at("noisy").omitted, dropped);
  EXPECT_EQ(counts.at("noisy").written, 4950 - dropped);
}

}  // namespace
}  // namespace cairn::kv::api
