#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "jepsen/history/foreign/jepsen_event.h"

namespace cairn::jepsen {

// What Jepsen's events mean depends on what was tested; the files do not say it.
enum class JepsenModel : std::uint8_t {
  kEtcdRegister,       // Begins with nothing. A cas that failed found another value; a read may find nothing.
  kCasRegister,        // Begins with 0. What failed did not happen; a read of nil says nothing.
  kVersionedRegister,  // Begins with nothing. Values are [version value]; nil says nothing.
  kAppend,             // Keys begin with the empty text; get, put, append.
  kMutex,              // acquire and release: whoever is answered had to wait for the other.
  kSet,                // add an element, read all.
  kQueue,              // enqueue, dequeue, drain; in any order.
  kBank,               // transfer, and read all accounts.
  kListAppend,         // txn: [:append k v] and [:r k [v ...]]. Lists begin empty.
  kRegisterTxns,       // txn: [:w k v] and [:r k v]. Registers begin with nothing.
  kCasRegisterTxns,    // txn: [:write k v] and [:read k v]. Registers are as in kCasRegister.
};

// By the name that people know it by.
std::optional<JepsenModel> JepsenModelNamed(std::string_view name);

// What a whole history shows of how it is to be read.
class JepsenShape {
 public:
  void See(const JepsenEvent& event);

  // InvalidArgument: none is known for these calls.
  absl::StatusOr<JepsenModel> model() const;
  // Values are [key value], as of jepsen.independent.
  bool has_tuples() const { return tuples_ && (asks_a_key_ || versions_); }
  // It says what was answered, but never when it was asked.
  bool only_answers() const { return answers_ > 0 && !calls_; }
  std::int64_t answers() const { return answers_; }
  bool is_empty() const { return f_.empty(); }

 private:
  void SeeTransaction(const EdnValue& ops);

  std::set<std::string> f_;  // Of calls; of transactions, "txn " and what is in them.
  bool reads_lists_ = false;
  bool tuples_ = true;       // All that was asked has the form of one,
  bool asks_a_key_ = false;  // and some of it makes no sense otherwise.
  bool versions_ = false;    // [key [nil nil]] is asked.
  bool calls_ = false;
  std::int64_t answers_ = 0;
};

}  // namespace cairn::jepsen
