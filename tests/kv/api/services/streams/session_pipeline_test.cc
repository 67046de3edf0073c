// The pipelined stream on the real store: order, exactly once, back-pressure, and going on after a break.

#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <limits>
#include <memory>
#include <string>
#include <thread>
#include <tuple>
#include <vector>

#include "cairn/session.grpc.pb.h"
#include "kv/client/pipeline.h"
#include "tests/eventually.h"
#include "tests/kv/api/api_on_database.h"
#include "tests/kv/client/short_timeout.h"

namespace cairn::kv::api {
namespace {

using cairn::v1::PipelineAnswer;
using cairn::v1::PipelineRequest;
using cairn::v1::PipelineResponse;

etcdserverpb::RequestOp PutOf(const std::string& key, const std::string& value) {
  etcdserverpb::RequestOp op;
  op.mutable_request_put()->set_key(key);
  op.mutable_request_put()->set_value(value);
  op.mutable_request_put()->set_prev_kv(true);
  return op;
}

constexpr std::size_t kMostInMessage = 4096;  // Also limits pending commands: docs/applications/sessions.md.

etcdserverpb::RequestOp DeletionOfNothing() {
  etcdserverpb::RequestOp op;
  op.mutable_request_delete_range()->set_key("x");
  return op;
}

class SessionPipeline : public ApiOnDatabase {
 protected:
  using ApiOnDatabase::ApiOnDatabase;

  struct Stream {
    grpc::ClientContext context;
    std::unique_ptr<grpc::ClientReaderWriter<PipelineRequest, PipelineResponse>> rpc;
  };

  std::int64_t OpenSession() {
    cairn::v1::OpenSessionResponse response;
    grpc::ClientContext context;
    SetDeadline(context);
    EXPECT_TRUE(session_->Open(&context, {}, &response).ok());
    return response.id();
  }
  std::unique_ptr<Stream> OpenStream() {
    auto stream = std::make_unique<Stream>();
    SetDeadline(stream->context);
    stream->rpc = session_->Pipeline(&stream->context);
    return stream;
  }
  // The first message of a new session.
  PipelineRequest Repeating(const etcdserverpb::RequestOp& command, std::size_t times) {
    PipelineRequest request;
    request.set_session(OpenSession());
    request.set_first(1);
    for (std::size_t i = 0; i < times; ++i) *request.add_commands() = command;
    return request;
  }
  // Reads the responses to that many commands.
  static std::vector<PipelineAnswer> Read(Stream& stream, std::size_t count) {
    std::vector<PipelineAnswer> responses;
    PipelineResponse response;
    while (responses.size() < count && stream.rpc->Read(&response)) {
      responses.insert(responses.end(), response.answers().begin(), response.answers().end());
    }
    return responses;
  }

  client::Client client_{
      {client::ParseEndpoint("127.0.0.1:" + std::to_string(server_->ports().at(0))).value()}};
  const std::unique_ptr<cairn::v1::Session::Stub> session_ = cairn::v1::Session::NewStub(channel_);
};

TEST_F(SessionPipeline, AResponseNamesItsFirstCommand) {
  const auto stream = OpenStream();
  PipelineRequest request = Repeating(DeletionOfNothing(), 1);
  for (const std::uint64_t number : {1U, 2U}) {
    request.set_first(number);
    PipelineResponse response;
    ASSERT_TRUE(stream->rpc->Write(request) && stream->rpc->Read(&response));
    EXPECT_EQ(response.first(), number);
  }
  stream->rpc->WritesDone();
  EXPECT_TRUE(stream->rpc->Finish().ok());
}

TEST_F(SessionPipeline, RespondsInCommandOrder) {
  PipelineRequest request;
  request.set_session(OpenSession());
  request.set_first(1);
  *request.add_commands() = PutOf("a", "1");
  *request.add_commands() = PutOf("a", "2");
  etcdserverpb::RequestOp rejected = PutOf("b", "x");
  rejected.mutable_request_put()->set_lease(99);
  *request.add_commands() = rejected;
  request.add_commands()->mutable_request_delete_range()->set_key("a");
  request.add_commands()->mutable_request_txn()->add_success()->mutable_request_put()->set_key("c");
  const auto stream = OpenStream();
  ASSERT_TRUE(stream->rpc->Write(request));
  const std::vector<PipelineAnswer> responses = Read(*stream, 5);
  ASSERT_EQ(responses.size(), 5U);
  EXPECT_EQ(responses[1].response().response_put().prev_kv().value(), "1");
  EXPECT_EQ(responses[1].revision(), 3);
  EXPECT_EQ(responses[2].code(), static_cast<int>(grpc::StatusCode::NOT_FOUND));
  EXPECT_EQ(responses[2].message(), "etcdserver: requested lease not found");
  EXPECT_EQ(responses[3].response().response_delete_range().deleted(), 1);
  EXPECT_TRUE(responses[4].response().response_txn().succeeded());
  stream->rpc->WritesDone();
  EXPECT_TRUE(stream->rpc->Finish().ok());
}

TEST_F(SessionPipeline, SentAgainOnAnotherStreamTakesEffectOnce) {
  PipelineRequest request;
  request.set_session(OpenSession());
  request.set_first(1);
  for (int i = 1; i <= 3; ++i) *request.add_commands() = PutOf("k", std::to_string(i));
  for (int attempt = 0; attempt < 2; ++attempt) {
    const auto stream = OpenStream();
    ASSERT_TRUE(stream->rpc->Write(request));
    const std::vector<PipelineAnswer> responses = Read(*stream, 3);
    ASSERT_EQ(responses.size(), 3U);
    EXPECT_EQ(responses[2].response().response_put().prev_kv().value(), "2");
  }
  EXPECT_EQ(Range("k", "").kvs(0).version(), 3);
}

TEST_F(SessionPipeline, EndsOnInvalidSequenceNumbers) {
  PipelineRequest request;
  request.set_session(OpenSession());
  request.set_first(1);
  *request.add_commands() = PutOf("k", "1");
  const auto stream = OpenStream();
  ASSERT_TRUE(stream->rpc->Write(request));
  EXPECT_EQ(Read(*stream, 1).size(), 1U);
  request.set_first(3);
  ASSERT_TRUE(stream->rpc->Write(request));
  EXPECT_TRUE(Read(*stream, 1).empty());
  EXPECT_EQ(stream->rpc->Finish().error_code(), grpc::StatusCode::FAILED_PRECONDITION)
      << "number 2 was not there";
  const auto nobodys = OpenStream();
  request.clear_session();
  ASSERT_TRUE(nobodys->rpc->Write(request));
  EXPECT_TRUE(Read(*nobodys, 1).empty());
  EXPECT_EQ(nobodys->rpc->Finish().error_code(), grpc::StatusCode::INVALID_ARGUMENT);
}

TEST_F(SessionPipeline, TakesNothingOfAMessageWithTooManyCommands) {
  const PipelineRequest request = Repeating(DeletionOfNothing(), kMostInMessage + 1);
  const std::size_t before = group_->proposals();
  const auto stream = OpenStream();
  ASSERT_TRUE(stream->rpc->Write(request));
  ASSERT_TRUE(Read(*stream, 1).empty());
  ExpectStatus(stream->rpc->Finish(), grpc::StatusCode::INVALID_ARGUMENT,
               "cairn: a message of a pipeline has at most 4096 commands: send several");
  EXPECT_EQ(group_->proposals(), before);
}

TEST_F(SessionPipeline, StopsReadingAtThePendingLimit) {
  PipelineRequest request = Repeating(DeletionOfNothing(), kMostInMessage);
  const std::size_t before = group_->proposals();
  group_->Hold();
  const auto stream = OpenStream();
  ASSERT_TRUE(stream->rpc->Write(request));
  request.set_first(kMostInMessage + 1);
  request.mutable_commands()->DeleteSubrange(1, kMostInMessage - 1);
  ASSERT_TRUE(stream->rpc->Write(request));
  group_->AwaitHeld(kMostInMessage);
  // Every poller serves calls that follow the second message on its connection.
  etcdserverpb::RangeRequest range;
  range.set_key("k");
  range.set_serializable(true);
  for (int i = 0; i < 20; ++i) {
    grpc::ClientContext context;
    SetDeadline(context);
    etcdserverpb::RangeResponse response;
    ASSERT_TRUE(kv_->Range(&context, range, &response).ok());
  }
  EXPECT_EQ(group_->proposals(), before + kMostInMessage);
  group_->Release();
  EXPECT_EQ(Read(*stream, kMostInMessage + 1).size(), kMostInMessage + 1);
}

class SessionPipelineWithLittleMemory : public SessionPipeline {
 protected:
  SessionPipelineWithLittleMemory() : SessionPipeline(LittleMemory()) {}

  static ApiOptions LittleMemory() {
    ApiOptions options;
    options.max_request_bytes_in_flight = 1 << 20;
    options.max_response_bytes_in_flight = 1 << 20;
    return options;
  }
  // The stream ends before that many responses.
  static void ExpectRejected(Stream& stream, std::size_t commands) {
    ASSERT_LT(Read(stream, commands).size(), commands);
    ExpectStatus(stream.rpc->Finish(), grpc::StatusCode::UNKNOWN, "etcdserver: too many requests");
  }
};

TEST_F(SessionPipelineWithLittleMemory, CountsCommandsThatHaveHardlyAnyBytes) {
  const auto stream = OpenStream();
  ASSERT_TRUE(stream->rpc->Write(Repeating(DeletionOfNothing(), kMostInMessage)));
  ExpectRejected(*stream, kMostInMessage);
}

TEST_F(SessionPipelineWithLittleMemory, KeepsNoMoreResponsesForAClientThatDoesNotRead) {
  constexpr std::size_t kReads = 1500;  // Their responses exceed any connection's buffers.
  ASSERT_TRUE(Put("k", std::string(50 << 10, 'v')).ok());
  etcdserverpb::RequestOp read;
  read.mutable_request_txn()->add_success()->mutable_request_range()->set_key("k");
  PipelineRequest request = Repeating(read, kReads);
  *request.add_commands() = PutOf("last", "");
  const auto stream = OpenStream();
  ASSERT_TRUE(stream->rpc->Write(request));
  ASSERT_TRUE(Eventually([this] { return CurrentRevision() == 3; }));
  ExpectRejected(*stream, kReads);
}

class SessionPipelineWithShortTimeout : public SessionPipeline {
 protected:
  SessionPipelineWithShortTimeout() : SessionPipeline(LittleTimeout()) {}

  static ApiOptions LittleTimeout() {
    ApiOptions options;
    options.large_response_deadline = std::chrono::seconds(1);
    return options;
  }
};

TEST_F(SessionPipelineWithShortTimeout, CancelsAStalledClientButNotAnIdleOne) {
  constexpr std::size_t kReads = 100;
  ASSERT_TRUE(Put("k", std::string(50 << 10, 'v')).ok());
  PipelineRequest rare = Repeating(DeletionOfNothing(), 1);
  const auto idle = OpenStream();
  ASSERT_TRUE(idle->rpc->Write(rare));
  ASSERT_EQ(Read(*idle, 1).size(), 1U);

  etcdserverpb::RequestOp read;
  read.mutable_request_txn()->add_success()->mutable_request_range()->set_key("k");
  PipelineRequest request = Repeating(read, kReads);
  const auto deaf = OpenStream();
  while (deaf->rpc->Write(request)) request.set_first(request.first() + kReads);
  Read(*deaf, std::numeric_limits<std::size_t>::max());
  EXPECT_EQ(deaf->rpc->Finish().error_code(), grpc::StatusCode::CANCELLED);

  rare.set_first(2);
  ASSERT_TRUE(idle->rpc->Write(rare));
  EXPECT_EQ(Read(*idle, 1).size(), 1U);
}

TEST_F(SessionPipeline, AClientWithAWideWindowSendsItInSeveralMessages) {
  constexpr std::size_t kCommands = kMostInMessage * 2;
  std::size_t responded = 0;
  const auto pipeline = client::Pipeline::Open(
      client_, [&](std::uint64_t, const PipelineAnswer&) { ++responded; }, {.window = kCommands});
  ASSERT_TRUE(pipeline.ok()) << pipeline.status();
  group_->Hold();
  responses_to_lose_ = 1;  // So all are sent again at once.
  for (std::size_t i = 0; i < kCommands; ++i) ASSERT_TRUE((*pipeline)->Send(DeletionOfNothing()).ok());
  group_->Release();
  const absl::Status end = (*pipeline)->Flush();
  EXPECT_TRUE(end.ok()) << end;
  EXPECT_EQ(responded, kCommands);
}

TEST_F(SessionPipeline, HeartbeatsComeWhileACommitIsAwaited) {
  PipelineRequest request = Repeating(PutOf("k", "v"), 1);
  request.set_heartbeat_ms(1);
  group_->Hold();
  const auto stream = OpenStream();
  ASSERT_TRUE(stream->rpc->Write(request));
  for (int i = 0; i < 3; ++i) {
    PipelineResponse heartbeat;
    ASSERT_TRUE(stream->rpc->Read(&heartbeat));
    EXPECT_EQ(heartbeat.answers_size(), 0);
  }
  group_->Release();
  EXPECT_EQ(Read(*stream, 1).size(), 1U);
}

TEST_F(SessionPipeline, TheClientAwaitsASlowCommitAtOneMember) {
  EXPECT_TRUE(client::testing::WithShortTimeout(std::chrono::milliseconds(400), [&](auto silence) {
    const auto pipeline = client::Pipeline::Open(
        client_, [](std::uint64_t /*number*/, const PipelineAnswer& answer) { EXPECT_EQ(answer.code(), 0); },
        {.silence = silence, .patience = std::chrono::minutes(1)});
    group_->Hold();
    EXPECT_EQ(pipeline.value()->Send(PutOf("k", "v")), absl::OkStatus());
    std::this_thread::sleep_for(3 * silence);
    group_->Release();
    EXPECT_EQ(pipeline.value()->Flush(), absl::OkStatus());
    return pipeline.value()->resumptions() == 0;
  }));
}

// Accepts calls and never responds, like a member that was stopped after the client connected.
class HungService : public grpc::CallbackGenericService {
  struct Call : grpc::ServerGenericBidiReactor {
    void OnCancel() override { Finish(grpc::Status::CANCELLED); }
    void OnDone() override { delete this; }
  };

  grpc::ServerGenericBidiReactor* CreateReactor(grpc::GenericCallbackServerContext* /*context*/) override {
    return new Call;
  }
};

TEST_F(SessionPipeline, TheClientLeavesAHungMember) {
  HungService service;
  int port = 0;
  const std::unique_ptr<grpc::Server> hung =
      grpc::ServerBuilder()
          .AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port)
          .AddChannelArgument(GRPC_ARG_HTTP2_MAX_PING_STRIKES, 0)  // Or it ends the connection for its pings.
          .RegisterCallbackGenericService(&service)
          .BuildAndStart();
  const auto at = [](int number) {
    return client::ParseEndpoint("127.0.0.1:" + std::to_string(number)).value();
  };
  client::Client two({at(server_->ports().at(0)), at(port)});
  const auto pipeline = client::Pipeline::Open(
      two, [](std::uint64_t /*number*/, const PipelineAnswer& answer) { EXPECT_EQ(answer.code(), 0); },
      {.silence = std::chrono::milliseconds(200), .patience = std::chrono::minutes(3)});
  ASSERT_TRUE(pipeline.ok()) << pipeline.status();
  responses_to_lose_ = 1;  // The hung member is next.
  ASSERT_EQ((*pipeline)->Send(PutOf("k", "v")), absl::OkStatus());
  EXPECT_EQ((*pipeline)->Flush(), absl::OkStatus());
  EXPECT_GE((*pipeline)->resumptions(), 2);
  EXPECT_EQ(Range("k", "").kvs(0).version(), 1);
}

TEST_F(SessionPipeline, TheCallersPauseDoesNotCountAsSilence) {
  constexpr std::chrono::seconds kPatience(5);
  const auto pipeline = client::Pipeline::Open(
      client_, [](std::uint64_t /*number*/, const PipelineAnswer& /*answer*/) {}, {.patience = kPatience});
  ASSERT_TRUE(pipeline.ok()) << pipeline.status();
  ASSERT_EQ((*pipeline)->Send(PutOf("k", "v")), absl::OkStatus());
  std::this_thread::sleep_for(kPatience);
  EXPECT_EQ((*pipeline)->Flush(), absl::OkStatus());
}

TEST_F(SessionPipeline, TheClientGivesUpWithAnUnknownOutcomeIfNothingCommits) {
  const auto pipeline = client::Pipeline::Open(
      client_, [](std::uint64_t /*number*/, const PipelineAnswer& /*answer*/) {},
      {.silence = std::chrono::milliseconds(200), .patience = std::chrono::milliseconds(500)});
  ASSERT_TRUE(pipeline.ok()) << pipeline.status();
  group_->Hold();
  ASSERT_EQ((*pipeline)->Send(PutOf("k", "v")), absl::OkStatus());
  const absl::Status end = (*pipeline)->Flush();
  EXPECT_TRUE(absl::IsUnavailable(end)) << end;
  EXPECT_EQ(client::OutcomeOf(end), client::Outcome::kUnknown);
}

class SessionLimit : public SessionPipeline {
 protected:
  SessionLimit() : SessionPipeline({.listen = {}, .listen_probes = {}, .max_sessions = 1}) {}
};

TEST_F(SessionLimit, RejectsFurtherSessionsButNoWrite) {
  ASSERT_TRUE(Eventually([&] {
    cairn::v1::OpenSessionResponse response;
    grpc::ClientContext context;
    SetDeadline(context);
    return client::ErrorOf(session_->Open(&context, {}, &response)) == client::ServerError::kTooManySessions;
  }));
  const auto pipeline = client::Pipeline::Open(client_, nullptr);
  EXPECT_TRUE(client::IsError(pipeline.status(), client::ServerError::kTooManySessions)) << pipeline.status();
  EXPECT_EQ(client_.kv().Put(PutOf("k", "v").request_put()).status(), absl::OkStatus());
}

// The client's pipeline, with responses lost midway.
TEST_F(SessionPipeline, ResumesAfterEachDisconnect) {
  constexpr int kCommands = 20'000;
  std::uint64_t next = 1;
  std::int64_t last_revision = 0;
  const auto pipeline =
      client::Pipeline::Open(client_, [&](std::uint64_t number, const PipelineAnswer& response) {
        EXPECT_EQ(number, next++);
        EXPECT_EQ(response.code(), 0);
        EXPECT_GT(response.revision(), last_revision) << "in order";
        last_revision = response.revision();
      });
  ASSERT_TRUE(pipeline.ok()) << pipeline.status();
  for (int i = 1; i <= kCommands; ++i) {
    if (i % 4'000 == 0) responses_to_lose_ = 1;
    const absl::Status sent = (*pipeline)->Send(PutOf("k", std::to_string(i)));
    ASSERT_TRUE(sent.ok()) << sent;
  }
  const absl::Status end = (*pipeline)->Flush();
  ASSERT_TRUE(end.ok()) << end;
  EXPECT_EQ(next, kCommands + 1U);
  EXPECT_GT((*pipeline)->resumptions(), 0);
  const mvccpb::KeyValue kv = Range("k", "").kvs(0);
  EXPECT_EQ(kv.version(), kCommands);
  EXPECT_EQ(kv.value(), std::to_string(kCommands));
}

}  // namespace
}  // namespace cairn::kv::api
