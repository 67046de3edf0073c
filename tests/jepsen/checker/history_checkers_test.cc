#include "jepsen/checker/history_checkers.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <initializer_list>
#include <string_view>

#include "jepsen/checker/analysis.h"

namespace cairn::jepsen {
namespace {

using testing::HasSubstr;

History Lines(std::initializer_list<std::string_view> lines) {
  History history;
  for (const std::string_view line : lines) {
    absl::StatusOr<Operation> operation = ParseOperation(line);
    EXPECT_TRUE(operation.ok()) << operation.status() << " " << line;
    history.operations.push_back(*std::move(operation));
  }
  return history;
}

// Of each workload the fields that docs/formats/history.md names: a legal history, and one with a single
// thing wrong.

TEST(HistoryCheckers, ReadContracts) {
  History history = Lines(
      {R"({"process":1,"f":"observe","start":1,"end":2,"outcome":"ok","contract":"old-revision","allowed":["a","b"],"value":"b"})"});
  EXPECT_EQ(CheckContractHistory(history).validity, Validity::kValid);
  history.operations[0].fields["value"] = "c";
  EXPECT_EQ(CheckContractHistory(history).validity, Validity::kInvalid);
  history.operations[0].fields.erase("value");
  EXPECT_EQ(CheckContractHistory(history).validity, Validity::kUndecided);
}

TEST(HistoryCheckers, ReadSerializable) {
  History history = Lines(
      {R"({"process":1,"f":"put","start":1,"end":2,"outcome":"ok","revision":2,"key":"a","value":"1"})",
       R"({"process":1,"f":"read","start":3,"end":4,"outcome":"ok","revision":2,"kvs":[["a","1",2]]})",
       R"({"process":2,"f":"snapshot","start":3,"end":4,"outcome":"ok","revision":1,"kvs":[],"may_lack":true})"});
  EXPECT_EQ(CheckSerializableHistory(history).validity, Validity::kValid);
  history.operations[2].fields["may_lack"] = false;
  EXPECT_EQ(CheckSerializableHistory(history).reason, "stale snapshot");
}

TEST(HistoryCheckers, ANewClusterDropsOnlyEarlierLearners) {
  const std::string_view add =
      R"({"process":1,"f":"add","start":3,"end":4,"outcome":"ok","member":1,"id":9})";
  const std::string_view list = R"({"process":1,"f":"list","start":7,"end":8,"outcome":"ok","members":[]})";
  const std::string_view before = R"({"process":2,"f":"new-cluster","start":1,"end":2,"outcome":"ok"})";
  const std::string_view between = R"({"process":2,"f":"new-cluster","start":5,"end":6,"outcome":"ok"})";
  EXPECT_EQ(CheckMemberHistory(Lines({add, between, list})).validity, Validity::kValid);
  EXPECT_EQ(CheckMemberHistory(Lines({before, add, list})).validity, Validity::kInvalid);
}

TEST(HistoryCheckers, ReadListAppend) {
  const std::string_view append =
      R"({"process":1,"f":"txn","start":1,"end":2,"outcome":"ok","revision":2,"ops":[["append","x",1],["read","x",[1]]]})";
  EXPECT_EQ(CheckListAppendHistory(Lines({append})).validity, Validity::kValid);
  const HistoryVerdict verdict = CheckListAppendHistory(Lines(
      {append,
       R"({"process":1,"f":"txn","start":3,"end":4,"outcome":"ok","revision":2,"ops":[["read","x",[]]]})"}));
  EXPECT_EQ(verdict.validity, Validity::kInvalid);
  EXPECT_EQ(verdict.reason, "G-single-realtime");
  EXPECT_THAT(verdict.explanation, HasSubstr("had ended when"));
  EXPECT_EQ(verdict.operations.size(), 2U);
}

TEST(HistoryCheckers, ReadBank) {
  const std::string_view open =
      R"({"process":1,"f":"open","start":0,"end":2,"outcome":"ok","revision":2,"accounts":[[0,10,0,2],[1,10,0,2]]})";
  const std::string_view transfer =
      R"({"process":1,"f":"transfer","start":3,"end":4,"outcome":"ok","revision":3,"transfer":1,"from":0,"to":1,"amount":4,"accounts":[[0,10,0,2],[1,10,0,2]]})";
  const std::string_view read =
      R"({"process":1,"f":"read","start":5,"end":6,"outcome":"ok","revision":3,"accounts":[[0,6,1,3],[1,14,1,3]]})";
  EXPECT_EQ(CheckBankHistory(Lines({open, transfer, read})).validity, Validity::kValid);
  const std::string_view wrong =
      R"({"process":1,"f":"read","start":5,"end":6,"outcome":"ok","revision":3,"accounts":[[0,6,1,3],[1,15,1,3]]})";
  EXPECT_EQ(CheckBankHistory(Lines({open, transfer, wrong})).reason, "balance, total");
}

TEST(HistoryCheckers, ReadSets) {
  const std::string_view add =
      R"({"process":1,"f":"add","start":0,"end":2,"outcome":"ok","set":"s","element":1})";
  EXPECT_EQ(
      CheckSetHistory(
          Lines(
              {add, R"({"process":1,"f":"read","start":3,"end":4,"outcome":"ok","set":"s","elements":[1]})"}))
          .validity,
      Validity::kValid);
  EXPECT_EQ(
      CheckSetHistory(
          Lines(
              {add, R"({"process":1,"f":"read","start":3,"end":4,"outcome":"ok","set":"s","elements":[]})"}))
          .reason,
      "lost element");
}

TEST(HistoryCheckers, ReadCounters) {
  const std::string_view take =
      R"({"process":1,"f":"take","start":0,"end":2,"outcome":"ok","counter":"c","value":1})";
  EXPECT_EQ(
      CheckCounterHistory(
          Lines(
              {take, R"({"process":1,"f":"read","start":3,"end":4,"outcome":"ok","counter":"c","value":1})"}))
          .validity,
      Validity::kValid);
  EXPECT_EQ(CheckCounterHistory(Lines({take, take})).reason, "duplicate value");
}

TEST(HistoryCheckers, ReadLeases) {
  const std::string_view grant =
      R"({"process":1,"f":"grant","start":0,"end":2,"outcome":"ok","asked":2,"lease":7,"ttl":2})";
  const std::string_view attach =
      R"({"process":1,"f":"attach","start":3,"end":4,"outcome":"ok","lease":7,"key":"k","alive":true})";
  const std::string_view gone =
      R"({"process":1,"f":"look","start":5,"end":6,"outcome":"ok","lease":7,"key":"k","alive":false})";
  EXPECT_EQ(CheckLeaseHistory(Lines({grant, attach})).validity, Validity::kValid);
  EXPECT_EQ(CheckLeaseHistory(Lines({grant, attach, gone})).reason, "expired early");
  const std::string_view late =
      R"({"process":2,"f":"grant","start":0,"end":5000000000,"outcome":"ok","asked":2,"lease":8,"ttl":2,)"
      R"("prompt":true})";
  const std::string_view missed =
      R"({"process":2,"f":"look","start":5000000001,"end":5000000002,"outcome":"ok","lease":8,"alive":false})";
  EXPECT_EQ(CheckLeaseHistory(Lines({late, missed})).reason, "holder outlived lease");
}

TEST(HistoryCheckers, ReadLocks) {
  const std::string_view first =
      R"({"process":1,"f":"acquire","start":0,"end":2,"outcome":"ok","lock":"l","token":5})";
  const std::string_view release =
      R"({"process":1,"f":"release","start":9,"end":9,"outcome":"ok","lock":"l","token":5,"held_until":9})";
  const std::string_view second =
      R"({"process":2,"f":"acquire","start":0,"end":6,"outcome":"ok","lock":"l","token":7})";
  EXPECT_EQ(CheckLockHistory(Lines({first, release, second})).validity, Validity::kValid);
  EXPECT_EQ(CheckUnfencedLockHistory(Lines({first, release, second})).reason,
            "two holders; this is why fencing is needed (docs/applications/locks.md)");
}

TEST(HistoryCheckers, ReadWatches) {
  const std::string_view write =
      R"({"process":1,"f":"write","start":0,"end":2,"outcome":"ok","revision":2,"changes":[["k","1"],["j",null,0]]})";
  const std::string_view watch =
      R"({"process":2,"f":"watch","start":0,"end":2,"outcome":"ok","revision":1,"watch":1,"key":"k","range_end":"","from":1,"puts":true,"deletes":true,"prev_kv":true})";
  const std::string_view event =
      R"({"process":2,"f":"watched","start":2,"end":3,"outcome":"ok","revision":2,"watch":1,"events":[["k","1",2,2,1,null]]})";
  const std::string_view progress =
      R"({"process":2,"f":"watched","start":2,"end":3,"outcome":"ok","revision":2,"watch":1,"events":[]})";
  const std::string_view waited =
      R"({"process":2,"f":"waited","start":9,"end":9,"outcome":"ok","watch":1,"for":2})";
  EXPECT_EQ(CheckWatchHistory(Lines({write, watch, event, progress})).validity, Validity::kValid);
  EXPECT_EQ(CheckWatchHistory(Lines({write, watch, progress, event})).reason, "bookmarks");
  History of_etcd = Lines({write, watch, progress, event});
  of_etcd.header.known_bugs = KnownBugsOf("etcd");
  EXPECT_EQ(CheckWatchHistory(of_etcd).validity, Validity::kValid);
  EXPECT_THAT(CheckWatchHistory(of_etcd).reason, HasSubstr("issue 15220"));
  EXPECT_EQ(CheckWatchHistory(Lines({write, watch, waited})).reason, "complete");
}

TEST(HistoryCheckers, EtcdsWatchBugsAreNotToleratedAfterASwap) {
  const std::string_view write =
      R"({"process":1,"f":"write","start":0,"end":2,"outcome":"ok","revision":2,"changes":[["k","1"]]})";
  const std::string_view watch =
      R"({"process":2,"f":"watch","start":10,"end":11,"outcome":"ok","revision":1,"watch":1,"key":"k","range_end":"","from":1,"puts":true,"deletes":true,"prev_kv":true})";
  const std::string_view event =
      R"({"process":2,"f":"watched","start":11,"end":30,"outcome":"ok","revision":2,"watch":1,"events":[["k","1",2,2,1,null]]})";
  const std::string_view early =
      R"({"process":2,"f":"watched","start":11,"end":30,"outcome":"ok","revision":2,"watch":1,"events":[]})";
  const std::string_view late =
      R"({"process":2,"f":"watched","start":11,"end":30,"outcome":"ok","revision":1,"watch":1,"events":[]})";
  const std::string_view swap_before = R"({"process":3,"f":"swap","start":5,"end":5,"outcome":"ok"})";
  // The client can read etcd's last responses after the swap.
  const std::string_view swap_after = R"({"process":3,"f":"swap","start":20,"end":20,"outcome":"ok"})";
  const auto check = [](History history) {
    history.header.known_bugs = KnownBugsOf("etcd");
    return CheckWatchHistory(history);
  };
  EXPECT_EQ(check(Lines({write, watch, swap_after, event, late})).validity, Validity::kValid);
  EXPECT_EQ(check(Lines({write, watch, swap_after, early, event})).validity, Validity::kValid);
  EXPECT_EQ(check(Lines({write, swap_before, watch, event, late})).reason, "progress");
  EXPECT_EQ(check(Lines({write, swap_before, watch, early, event})).reason, "bookmarks");
}

TEST(HistoryCheckers, ADeletionThatEtcdCompactedAwayStaysMissingAfterASwap) {
  const std::string_view put =
      R"({"process":1,"f":"write","start":0,"end":1,"outcome":"ok","revision":2,"changes":[["k","1"]]})";
  const std::string_view remove =
      R"({"process":1,"f":"write","start":2,"end":3,"outcome":"ok","revision":3,"changes":[["k",null,1]]})";
  const std::string_view compact = R"({"process":1,"f":"compact","start":10,"end":11,"outcome":"ok","at":3})";
  const std::string_view watch =
      R"({"process":2,"f":"watch","start":30,"end":31,"outcome":"ok","revision":3,"watch":1,"key":"k","range_end":"","from":3,"puts":true,"deletes":true,"prev_kv":false})";
  const std::string_view progress =
      R"({"process":2,"f":"watched","start":31,"end":32,"outcome":"ok","revision":3,"watch":1,"events":[]})";
  const auto check = [&](std::string_view swap) {
    History history = Lines({put, remove, compact, swap, watch, progress});
    history.header.known_bugs = KnownBugsOf("etcd");
    return CheckWatchHistory(history).validity;
  };
  EXPECT_EQ(check(R"({"process":3,"f":"swap","start":20,"end":20,"outcome":"ok"})"), Validity::kValid);
  EXPECT_EQ(check(R"({"process":3,"f":"swap","start":5,"end":5,"outcome":"ok"})"), Validity::kInvalid);
}

TEST(HistoryCheckers, ReadMembers) {
  const std::string_view add =
      R"({"process":1,"f":"add","start":0,"end":2,"outcome":"ok","member":1,"id":18446744073709551615})";
  const std::string_view list =
      R"({"process":1,"f":"list","start":3,"end":4,"outcome":"ok","members":[[1,18446744073709551615,false]]})";
  const std::string_view promote =
      R"({"process":1,"f":"promote","start":3,"end":4,"outcome":"fail","error":"not in sync","member":1})";
  const std::string_view remove =
      R"({"process":1,"f":"remove","start":5,"end":6,"outcome":"ok","member":1,"removed":true})";
  EXPECT_EQ(CheckMemberHistory(Lines({add, list, promote, remove})).validity, Validity::kValid);
  const std::string_view late = R"({"process":1,"f":"list","start":7,"end":8,"outcome":"ok","members":[]})";
  EXPECT_EQ(CheckMemberHistory(Lines({add, late})).reason, "G-single-realtime");
  History of_etcd = Lines({add, late});
  of_etcd.header.known_bugs = KnownBugsOf("etcd");
  EXPECT_EQ(CheckMemberHistory(of_etcd).validity, Validity::kValid);
}

TEST(HistoryCheckers, AValidVerdictNamesWhatWasNotChecked) {
  const std::string_view add =
      R"({"process":1,"f":"add","start":1,"end":2,"outcome":"ok","set":"s","element":7})";
  const std::string_view read =
      R"({"process":1,"f":"read","start":3,"end":4,"outcome":"ok","set":"s","elements":[7]})";
  const HistoryVerdict unread = CheckSetHistory(Lines({add}));
  EXPECT_EQ(unread.validity, Validity::kValid);
  EXPECT_THAT(unread.reason, HasSubstr("added after the last read"));
  EXPECT_EQ(CheckSetHistory(Lines({add, read})).reason, "");
}

TEST(HistoryCheckers, AHistoryWithoutItsFieldsIsNotDecided) {
  const HistoryVerdict verdict =
      CheckSetHistory(Lines({R"({"process":1,"f":"add","start":0,"end":2,"outcome":"ok","set":"s"})"}));
  EXPECT_EQ(verdict.validity, Validity::kUndecided);
  EXPECT_THAT(verdict.reason, HasSubstr("element"));
}

}  // namespace
}  // namespace cairn::jepsen
