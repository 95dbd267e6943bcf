#include "tests/server/gateway/gateway_service.h"

#include <algorithm>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/election.pb.h"
#include "proto/lock.pb.h"
#include "proto/rpc.pb.h"
#include "proto/stele.pb.h"

namespace stele::server {
namespace {

namespace pb = etcdserverpb;

template <class Message>
Message Parsed(std::string_view bytes) {
  Message message;
  message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
  return message;
}

constexpr int kBlobs = 300;
constexpr std::size_t kBlobBytes = 64 * 1024;
constexpr std::size_t kQueuedBytesMax = 256 * 1024;

}  // namespace

class GatewayService::KeepAlive final : public CallHandler {
 public:
  KeepAlive(GatewayService* service, std::shared_ptr<Call> call)
      : service_(service), call_(std::move(call)) {
    ++service_->handlers_alive_;
  }
  ~KeepAlive() override { --service_->handlers_alive_; }
  void OnMessage(std::string_view message) override {
    pb::LeaseKeepAliveResponse response;
    response.set_id(Parsed<pb::LeaseKeepAliveRequest>(message).id());
    call_->Write(response.SerializeAsString());
  }
  void OnHalfClose() override { call_->Finish(absl::OkStatus()); }
  void OnCancel() override { ++service_->cancelled_; }

 private:
  GatewayService* const service_;
  const std::shared_ptr<Call> call_;
};

class GatewayService::Watch final : public CallHandler {
 public:
  Watch(GatewayService* service, std::shared_ptr<Call> call)
      : service_(service), call_(std::move(call)) {
    ++service_->handlers_alive_;
    if (call_->Metadata("authorization") == "no") {
      call_->Finish(absl::PermissionDeniedError("not you"));
    }
  }
  ~Watch() override { --service_->handlers_alive_; }
  void OnMessage(std::string_view /*message*/) override {
    pb::WatchResponse response;
    response.set_watch_id(++count_);
    call_->Write(response.SerializeAsString());
  }
  void OnCancel() override { ++service_->cancelled_; }

 private:
  GatewayService* const service_;
  const std::shared_ptr<Call> call_;
  int count_ = 0;
};

GatewayService::GatewayService() {
  AddAll();
  Set("/etcdserverpb.KV/Put", MethodKind::kUnary, &GatewayService::Put);
  Set("/etcdserverpb.KV/Range", MethodKind::kUnary, &GatewayService::Range);
  Set("/v3lockpb.Lock/Lock", MethodKind::kUnary, &GatewayService::Lock);
  Set("/etcdserverpb.Maintenance/Snapshot", MethodKind::kServerStream, &GatewayService::Snapshot);
  Method& keep_alive = rows_["/etcdserverpb.Lease/LeaseKeepAlive"];
  keep_alive.kind = MethodKind::kBidiStream;
  keep_alive.on_stream = [this](std::shared_ptr<Call> call) {
    return std::make_unique<KeepAlive>(this, std::move(call));
  };
  Method& watch = rows_["/etcdserverpb.Watch/Watch"];
  watch.kind = MethodKind::kBidiStream;
  watch.on_stream = [this](std::shared_ptr<Call> call) {
    return std::make_unique<Watch>(this, std::move(call));
  };
}

void GatewayService::AddAll() {
  for (const auto* file :
       {pb::RangeRequest::descriptor()->file(), v3lockpb::LockRequest::descriptor()->file(),
        v3electionpb::LeaderRequest::descriptor()->file(),
        stelepb::HistoryRequest::descriptor()->file()}) {
    for (int i = 0; i < file->service_count(); ++i) {
      for (int j = 0; j < file->service(i)->method_count(); ++j) {
        const std::string path = absl::StrCat("/", file->service(i)->full_name(), "/",
                                              file->service(i)->method(j)->name());
        Method& row = rows_[path];
        row.path = path;
        row.on_request = [](const std::shared_ptr<Call>& call, std::string_view /*request*/) {
          call->Finish(absl::UnimplementedError("not in this test"));
        };
      }
    }
  }
}

void GatewayService::Set(const std::string& path, MethodKind kind, OnRequest on_request) {
  rows_[path].kind = kind;
  rows_[path].on_request = [this, on_request](const std::shared_ptr<Call>& call,
                                              std::string_view request) {
    (this->*on_request)(call, request);
  };
}

const Method* GatewayService::Find(std::string_view path) const {
  const auto row = rows_.find(path);
  return row == rows_.end() ? nullptr : &row->second;
}

void GatewayService::Handle(const HttpRequest& request, HttpRespond respond) {
  HttpResponse response;
  response.body = request.path;
  respond(std::move(response));
}

void GatewayService::Put(const std::shared_ptr<Call>& call, std::string_view request) {
  const auto put = Parsed<pb::PutRequest>(request);
  if (put.key() == "bad") return call->Finish(absl::NotFoundError("bad \xff key"));
  pb::PutResponse response;
  response.mutable_prev_kv()->set_value(call->Metadata("x").value_or(put.value()));
  if (put.key() != "later") return call->Reply(response.SerializeAsString());
  std::thread([call, bytes = response.SerializeAsString()] { call->Reply(bytes); }).detach();
}

void GatewayService::Range(const std::shared_ptr<Call>& call, std::string_view request) {
  pb::RangeResponse response;
  const auto size = static_cast<std::size_t>(Parsed<pb::RangeRequest>(request).limit());
  response.add_kvs()->set_value(std::string(size, 'v'));
  call->Reply(response.SerializeAsString());
}

void GatewayService::Lock(const std::shared_ptr<Call>& call, std::string_view /*request*/) {
  ++handlers_alive_;
  call->NotifyCancelled([this] {
    --handlers_alive_;
    ++cancelled_;
  });
}

void GatewayService::Snapshot(const std::shared_ptr<Call>& call, std::string_view /*request*/) {
  PushBlobs(call, kBlobs);
}

void GatewayService::PushBlobs(const std::shared_ptr<Call>& call, int left) {
  for (; left > 0; --left) {
    if (call->queued_bytes() >= kQueuedBytesMax) {
      return call->NotifyDrained(kQueuedBytesMax / 2,
                                 [this, call, left] { PushBlobs(call, left); });
    }
    pb::SnapshotResponse response;
    response.set_blob(std::string(kBlobBytes, 'b'));
    call->Write(response.SerializeAsString());
    queued_bytes_max_ = std::max(queued_bytes_max_.load(), call->queued_bytes());
  }
  call->Finish(absl::DataLossError("that was all"));
}

}  // namespace stele::server
