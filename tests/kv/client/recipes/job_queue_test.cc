#include <latch>

#include "kv/client/recipes/waiting.h"
#include "kv/client/recipes/worker_pool.h"
#include "tests/kv/client/recipes/live_fixture.h"

namespace cairn::kv::client::recipes {
namespace {

class Jobs : public LiveFixture {
 protected:
  void Open(const JobQueueOptions& options, int jobs) {
    queue = Must(JobQueue::Open(client, name, options));
    for (int i = 0; i < jobs; ++i) Must(queue->Enqueue(std::to_string(i), "payload"));
  }
  Job Claim() { return Must(queue->Claim(*session, long_wait)).value(); }
  bool NothingIsDue() { return !Must(queue->Claim(*session, no_wait)); }

  std::unique_ptr<Session> session = Must(Session::Open(client));
  std::unique_ptr<JobQueue> queue;
};

TEST_F(Jobs, EveryStepCanBeRepeated) {
  Open({}, 0);
  const std::string payload(100'000, '\0');
  EXPECT_EQ(Must(queue->Enqueue("a", payload)), Enqueued::kAdded);
  EXPECT_EQ(Must(queue->Enqueue("a", "other")), Enqueued::kDuplicate);
  EXPECT_EQ(Must(queue->Enqueue("a/id", "second")), Enqueued::kAdded);
  const Job job = Claim();
  EXPECT_TRUE(job.payload == payload);
  EXPECT_EQ(Claim().token, job.token);
  EXPECT_FALSE(Must(queue->Complete(job, FailingEffect())).succeeded());
  Must(queue->Complete(job, Effect()));
  EXPECT_EQ(Claim().payload, "second");
  EXPECT_PRED1(absl::IsAlreadyExists, queue->Complete(job, Effect()).status());
  EXPECT_EQ(Must(queue->Enqueue("a", "other")), Enqueued::kDuplicate);
  EXPECT_EQ(Effects(), 1);
}

TEST_F(Jobs, AnIdIsFreeOnceItsRecordHasExpired) {
  Open({}, 1);
  Must(queue->Complete(Claim()));
  const std::int64_t lease = Get("queues/" + name + "/done/0").lease();
  EXPECT_GE(Must(client.lease().TimeToLive(lease)).ttl(), 3600);
  Must(client.lease().Revoke(lease));
  EXPECT_EQ(Must(queue->Enqueue("0", "again")), Enqueued::kAdded);
  EXPECT_TRUE(Must(queue->Complete(Claim())).succeeded());
}

TEST_F(Jobs, ALostClaimIsFenced) {
  Open({.backoff = 0ms}, 1);
  const Job lost = Claim();
  Must(session->Close());
  ASSERT_PRED1(absl::IsAborted, queue->Complete(lost, Effect()).status());
  session = Must(Session::Open(client));
  const Job again = Claim();
  EXPECT_EQ(again.attempt, 2);
  EXPECT_GT(again.token, lost.token);
  EXPECT_PRED1(absl::IsAborted, queue->Fail(lost, "late"));
  EXPECT_PRED1(absl::IsAborted, queue->Release(lost));
  Must(queue->Complete(again, Effect()));
  EXPECT_PRED1(absl::IsAborted, queue->Complete(lost, Effect()).status());
  EXPECT_EQ(Effects(), 1);
}

TEST_F(Jobs, BackoffDoublesAndEndsInADeadLetter) {
  Open({.max_attempts = 3, .backoff = 100ms}, 1);
  const auto start = std::chrono::system_clock::now();
  for (const std::string& error : {std::string(5'000'000, 'e'), name, name + "!"})
    Must(queue->Fail(Claim(), error));
  EXPECT_GE(std::chrono::system_clock::now() - start, 298ms);
  EXPECT_TRUE(NothingIsDue());
  const DeadLetter letter = Must(queue->DeadLetters()).at(0);
  EXPECT_EQ(letter.error, name + "!");
  EXPECT_EQ(letter.payload, "payload");
  Must(queue->Redrive(letter));
  EXPECT_PRED1(absl::IsAborted, queue->Redrive(letter));
  EXPECT_EQ(Claim().attempt, 1);
}

TEST_F(Jobs, AJobInBackoffDelaysNoOther) {
  Open({.backoff = 60s}, 2);
  Must(queue->Fail(Claim(), "error"));
  EXPECT_EQ(Claim().id, "1");
  Must(queue->Complete(Claim()));
  EXPECT_TRUE(NothingIsDue());
}

TEST_F(Jobs, DeadLettersArePagedAndDiscardedInOrder) {
  Open({.max_attempts = 1}, 51);
  for (int i = 0; i < 51; ++i) Must(queue->Fail(Claim(), "error"));
  const std::vector<DeadLetter> page = Must(queue->DeadLetters());
  ASSERT_EQ(page.size(), 50U);
  EXPECT_EQ(Must(queue->DeadLetters(50)).at(0).id, "50");
  EXPECT_PRED1(absl::IsAborted, queue->Discard(page[1]));
  Must(queue->Discard(page[0]));
  EXPECT_EQ(Must(queue->Enqueue("0", "")), Enqueued::kAdded);
  EXPECT_EQ(Must(queue->Enqueue("1", "")), Enqueued::kDuplicate);
}

TEST_F(Jobs, ThePoolKeepsItsRateLimit) {
  Open({}, 12);
  const auto start = std::chrono::steady_clock::now();
  std::latch started(12);
  const auto handler = [&](const Job&, const std::stop_token&) {
    started.count_down();
    return Effect();
  };
  const auto pool = Must(WorkerPool::Start(*queue, handler, {.jobs_per_second = 20}));
  started.wait();
  EXPECT_GE(std::chrono::steady_clock::now() - start, 500ms);
  Must(pool->Drain(20s));
  EXPECT_EQ(Effects(), 12);
}

TEST_F(Jobs, ADrainThatTimesOutReturnsAndReleasesTheJobs) {
  Open({.max_attempts = 1}, 3);
  std::atomic<int> started = 0;
  std::latch drain_returned(1);
  const auto handler = [&](const Job&, const std::stop_token& stop) {
    ++started;
    EXPECT_FALSE(SleepFor(60s, stop));
    drain_returned.wait();
    return absl::CancelledError("stopped");
  };
  const auto pool = Must(WorkerPool::Start(*queue, handler, {.workers = 2}));
  EXPECT_TRUE(Eventually([&] { return started == 2; }));
  EXPECT_PRED1(absl::IsDeadlineExceeded, pool->Drain(50ms));
  drain_returned.count_down();
  Must(pool->Drain(20s));
  EXPECT_EQ(started, 2);
  for (int i = 0; i < 3; ++i) Must(queue->Complete(Claim()));
  EXPECT_TRUE(Must(queue->DeadLetters()).empty());
}

TEST_F(Jobs, ThePoolDeadLettersWhatItCannotComplete) {
  Open({.max_attempts = 1}, 4);
  const auto handler = [&](const Job& job, const std::stop_token&) {
    if (job.id == "0") throw std::runtime_error("thrown");
    if (job.id == "1") return FailingEffect();
    pb::TxnRequest txn = Effect();
    *txn.add_success() =
        job.id == "2" ? PutOp("k", "", /*lease=*/1) : PutOp("k", std::string(5'000'000, 'v'));
    return txn;
  };
  const auto pool = Must(WorkerPool::Start(*queue, handler, {.workers = 1}));
  ASSERT_TRUE(Eventually([&] { return Must(queue->DeadLetters()).size() == 4; }));
  EXPECT_EQ(Must(queue->DeadLetters())[0].error, "thrown");
  EXPECT_EQ(Effects(), 0);
}

TEST_F(Jobs, ListsDeadLettersThatExceedOneResponse) {
  Open({.max_attempts = 1}, 0);
  for (int i = 0; i < kLargeValues; ++i) {
    Must(queue->Enqueue(std::to_string(i), LargeValue(i)));
    Must(queue->Fail(Claim(), "error"));
  }
  for (int next = 0; next < kLargeValues;) {
    const std::vector<DeadLetter> letters = Must(queue->DeadLetters(next));
    ASSERT_FALSE(letters.empty());
    for (const DeadLetter& letter : letters) EXPECT_TRUE(letter.payload == LargeValue(next++));
  }
}

TEST_F(Jobs, OverloadDoesNotFailAHandledJob) {
  Open({}, 1);
  Client proxied(Must(ParseEndpoints(EndpointList("RECIPES_OVERLOAD_PROXY"))));
  const auto overloaded =
      Must(JobQueue::Open(proxied, name, {.max_attempts = 1, .call = {.timeout = 500ms}}));
  const auto handler = [&](const Job&, const std::stop_token&) {
    pb::TxnRequest txn = Effect();
    *txn.add_success() = PutOp("refuse-as-overload", "");
    return txn;
  };
  const auto on_error = [&](const absl::Status& error) {
    if (MessageOf(error).starts_with("etcdserver: too many requests"))
      Must(ReadSet::Read(proxied, {GetOp("end-overload")}, {}));
  };
  const auto pool =
      Must(WorkerPool::Start(*overloaded, handler, {.workers = 1, .ttl = 600s, .on_error = on_error}));
  EXPECT_TRUE(Eventually([&] { return Effects() > 0 || !Must(queue->DeadLetters()).empty(); }));
  EXPECT_EQ(Effects(), 1);
}

TEST_F(Jobs, RejectsInvalidOptionsAndJobs) {
  Open({}, 0);
  const auto handler = [&](const Job&, const std::stop_token&) { return Effect(); };
  for (const absl::Status& status :
       {JobQueue::Open(client, "").status(), JobQueue::Open(client, name, {.max_attempts = 0}).status(),
        JobQueue::Open(client, name, {.backoff = -1ms}).status(), queue->Enqueue("", "").status(),
        queue->Complete({}).status(), WorkerPool::Start(*queue, handler, {.workers = 0}).status(),
        WorkerPool::Start(*queue, handler, {.jobs_per_second = 0}).status()}) {
    EXPECT_PRED1(absl::IsInvalidArgument, status);
  }
}

}  // namespace

}  // namespace cairn::kv::client::recipes
