// Calls that take effect late, and leases that several calls use. An interceptor sets the order.
#include <grpcpp/grpcpp.h>
#include <grpcpp/support/client_interceptor.h>

#include <atomic>
#include <functional>
#include <future>
#include <string_view>
#include <utility>

#include "src/client/election.h"
#include "src/client/lock.h"
#include "src/client/txn_builder.h"
#include "tests/client/server_fixture.h"

namespace stele::client {
namespace {

using etcdserverpb::TxnRequest;
using grpc::experimental::InterceptionHookPoints;
using grpc::experimental::InterceptorBatchMethods;

// What happens to the calls of one thread.
struct Interference {
  std::function<void(TxnRequest&)> before_removal;  // runs once, and may change the request
  // Gets the batches of watches, and must let them proceed.
  std::function<void(InterceptorBatchMethods*)> on_watch;
};

Interference& OwnInterference() {
  thread_local Interference interference;
  return interference;
}

class Interceptor : public grpc::experimental::Interceptor {
 public:
  explicit Interceptor(std::string_view method) : method_(method) {}

  void Intercept(InterceptorBatchMethods* batch) override {
    Interference& own = OwnInterference();
    if (own.on_watch && method_.ends_with("/Watch")) return own.on_watch(batch);
    if (own.before_removal && method_.ends_with("/Txn") &&
        batch->QueryInterceptionHookPoint(InterceptionHookPoints::PRE_SEND_MESSAGE)) {
      txn_ = *static_cast<const TxnRequest*>(batch->GetSendMessage());
      if (txn_.DebugString().find("request_delete_range") != std::string::npos) {
        std::exchange(own.before_removal, nullptr)(txn_);
        batch->ModifySendMessage(&txn_);
      }
    }
    batch->Proceed();
  }

 private:
  const std::string method_;
  TxnRequest txn_;
};

class InterceptorFactory : public grpc::experimental::ClientInterceptorFactoryInterface {
 public:
  InterceptorFactory() { grpc::experimental::RegisterGlobalClientInterceptorFactory(this); }
  Interceptor* CreateClientInterceptor(grpc::experimental::ClientRpcInfo* call) override {
    return new Interceptor(call->method());
  }
};

class LateCallsTest : public ServerFixture {
 protected:
  void SetUp() override {
    static InterceptorFactory factory;
    ServerFixture::SetUp();
    client_ = client_->InNamespace("late/");
    session_ = *Session::Create(*client_);
    rival_session_ = *Session::Create(*client_);
    rival_ = std::make_unique<Lock>(*rival_session_, name_);
  }

  void TearDown() override { OwnInterference() = {}; }

  // The next removal fails for its caller, and takes effect only with ApplyRemoval.
  void DelayRemoval() {
    OwnInterference().before_removal = [this](TxnRequest& txn) {
      delayed_ = std::exchange(txn, TxnBuilder().Then(PutOf("", "")).request());
    };
  }

  void ApplyRemoval() {
    ASSERT_GT(delayed_.compare_size(), 0);
    ASSERT_TRUE(NewClient()->Txn(delayed_).ok());  // its keys have the namespace already
  }

  bool IsHeld() { return absl::IsResourceExhausted(rival_->TryAcquire()); }

  std::unique_ptr<Session> session_;
  std::unique_ptr<Session> rival_session_;
  std::unique_ptr<Lock> rival_;
  TxnRequest delayed_;
};

TEST_P(LateCallsTest, LateReleaseSparesTheNextGrant) {
  Lock lock(*session_, name_);
  ASSERT_TRUE(lock.Acquire(Soon()).ok());
  DelayRemoval();
  ASSERT_FALSE(lock.Release().ok());
  ASSERT_TRUE(lock.Acquire(Soon()).ok());
  ApplyRemoval();
  EXPECT_TRUE(IsHeld());
  EXPECT_TRUE(lock.Release().ok());
  EXPECT_FALSE(IsHeld());
}

TEST_P(LateCallsTest, LateResignationSparesTheNextCampaign) {
  Election before(*session_, name_);
  ASSERT_TRUE(before.Campaign("one", Soon()).ok());
  DelayRemoval();
  ASSERT_FALSE(before.Resign().ok());
  Election after(*session_, name_);
  ASSERT_TRUE(after.Campaign("one", Soon()).ok());
  ApplyRemoval();
  EXPECT_TRUE(after.Proclaim("two").ok());
  EXPECT_TRUE(after.Resign().ok());
  EXPECT_FALSE(IsHeld());
}

TEST_P(LateCallsTest, LateCleanUpSparesTheNextGrant) {
  ASSERT_TRUE(rival_->Acquire(Soon()).ok());
  Lock lock(*session_, name_);
  DelayRemoval();
  ASSERT_TRUE(absl::IsDeadlineExceeded(lock.Acquire(absl::Now())));
  ASSERT_TRUE(rival_->Release().ok());
  ASSERT_TRUE(lock.Acquire(Soon()).ok());
  ApplyRemoval();
  EXPECT_TRUE(IsHeld());
}

TEST_P(LateCallsTest, LateCleanUpSparesTheNextWait) {
  ASSERT_TRUE(rival_->Acquire(Soon()).ok());
  DelayRemoval();
  ASSERT_FALSE(Lock(*session_, name_).TryAcquire().ok());
  QueuePlace next(*session_, name_);
  ASSERT_TRUE(next.Enter("").ok());
  ApplyRemoval();
  ASSERT_TRUE(rival_->Release().ok());
  EXPECT_TRUE(next.WaitForTurn(Soon()).ok());
}

TEST_P(LateCallsTest, CleanUpSparesTheGrantOfAnEarlierCall) {
  ASSERT_TRUE(rival_->Acquire(Soon()).ok());
  QueuePlace earlier(*session_, name_);
  ASSERT_TRUE(earlier.Enter("").ok());
  OwnInterference().before_removal = [&](TxnRequest& /*txn*/) {
    EXPECT_TRUE(rival_->Release().ok());
    EXPECT_TRUE(earlier.WaitForTurn(Soon()).ok());
  };
  EXPECT_TRUE(Election(*session_, name_).Campaign("", absl::Now()).ok());
  EXPECT_TRUE(IsHeld());
  EXPECT_TRUE(earlier.Leave().ok());
  EXPECT_FALSE(IsHeld());
}

TEST_P(LateCallsTest, LateRemovalByALaterCallSparesTheGrantOfAnEarlierOne) {
  for (const bool withdraws : {false, true}) {
    ASSERT_TRUE(rival_->Acquire(Soon()).ok());
    QueuePlace earlier(*session_, name_);
    QueuePlace later(*session_, name_);
    ASSERT_TRUE(earlier.Enter("").ok() && later.Enter("").ok());
    DelayRemoval();
    ASSERT_FALSE(later.Leave().ok());  // the Lock service cleans up with the same condition
    ASSERT_TRUE(rival_->Release().ok());
    ASSERT_TRUE(withdraws ? earlier.Withdraw().value_or(false) : earlier.WaitForTurn(Soon()).ok());
    ApplyRemoval();
    EXPECT_TRUE(IsHeld());
    EXPECT_TRUE(earlier.Leave().ok());
  }
}

TEST_P(LateCallsTest, LostSessionSparesTheNextLeaseWithItsId) {
  const int64_t id = session_->lease_id();
  ASSERT_TRUE(client_->LeaseRevoke(id).ok());
  ASSERT_TRUE(session_->WaitUntilOver(Soon()));
  Server().Kill();
  const auto cut_off = *Session::Create(*client_, {.ttl_seconds = 1, .lease_id = id});
  EXPECT_TRUE(cut_off->WaitUntilOver(Soon()));
  Server().Start();
  ASSERT_TRUE(client_->Get(KeyRange::One(name_)).ok());
  ASSERT_TRUE(client_->LeaseGrant(600, id).ok());
  for (Session* lost : {session_.get(), cut_off.get()}) {
    EXPECT_TRUE(lost->Close().ok());
    EXPECT_TRUE(client_->LeaseKeepAliveOnce(id).ok());
  }
}

// The library does not ask an old etcd for progress.
class LateProgressTest : public LateCallsTest {};

TEST_P(LateProgressTest, WatchFinishesOnlyAfterItsRequestForProgress) {
  Watcher watcher(*client_, WatchOf(KeyRange::One(name_)));
  ASSERT_TRUE(watcher.WaitUntilCreated(Soon()).ok());
  std::atomic<bool> is_writing = false;
  std::future<void> write;
  OwnInterference().on_watch = [&](InterceptorBatchMethods* batch) {
    const auto is_at = [batch](auto point) { return batch->QueryInterceptionHookPoint(point); };

    EXPECT_FALSE(is_writing && is_at(InterceptionHookPoints::POST_RECV_STATUS));
    if (!is_at(InterceptionHookPoints::PRE_SEND_MESSAGE)) return batch->Proceed();
    is_writing = true;
    write = std::async(std::launch::async, [&, batch] {
      watcher.Cancel();
      absl::SleepFor(absl::Milliseconds(300));  // time for a finish that must not come
      is_writing = false;
      batch->Proceed();
    });
  };
  EXPECT_TRUE(absl::IsCancelled(watcher.Next(Soon()).status()));
  OwnInterference() = {};
}

INSTANTIATE_TEST_SUITE_P(Servers, LateProgressTest, ::testing::Values("steled"));
INSTANTIATE_TEST_SUITE_P(Servers, LateCallsTest, ::testing::ValuesIn(ServerKinds()),
                         [](const auto& server) { return server.param; });

}  // namespace
}  // namespace stele::client
