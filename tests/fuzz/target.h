#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace cairn::fuzz {

// A fuzz target for a parser of untrusted input. `run` returns whether the input was accepted, and aborts if
// an invariant fails. `seeds` returns the initial corpus, mostly valid. Driven by fuzzer_entry.cc under
// libFuzzer, and by fuzz_smoke_test.cc in other builds.
struct Target {
  const char* name;
  bool (*run)(std::string_view bytes);
  std::vector<std::string> (*seeds)();
};

extern const Target kLogRecords;
extern const Target kPeerMessages;
extern const Target kSnapshotChunks;
extern const Target kFirstBytes;
extern const Target kStoredBytes;
extern const Target kMomentText;
extern const Target kStampRows;
extern const Target kBackupFile;
extern const Target kHistoryText;
extern const Target kPemText;
extern const Target kObjectSettings;
extern const Target kAwsResponses;
extern const Target kEncryptedObject;
extern const Target kEtcdDatabase;
extern const Target kEtcdRecovery;
extern const Target kEtcdWal;
extern const Target kJwtClaims;
extern const Target kHttp2Port;
extern const Target kGrpcFraming;
extern const Target kWebSocket;

}  // namespace cairn::fuzz
