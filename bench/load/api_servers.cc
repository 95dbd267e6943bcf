#include "bench/load/api_servers.h"

#include <sys/epoll.h>

#include <optional>
#include <utility>

#include "bench/load/kube_objects.h"
#include "bench/load/monotonic_clock.h"
#include "bench/load/node_traffic.h"
#include "bench/load/watch_message.h"
#include "proto/rpc.pb.h"

namespace stele::load {

struct ApiServers::Unary final : Call {
  void OnData(std::string_view bytes) override { response.OnData(bytes); }
  void OnEnd(const CallEnd& end) override {
    response.OnEnd(end);
    servers->ended_.push_back(position);
  }

  ApiServers* servers = nullptr;
  std::list<Unary>::iterator position;
  std::string request;
  CollectingCall response;
  Done done;
};

class ApiServers::Stream final : public Call {
 public:
  explicit Stream(ApiServers* servers) : servers_(*servers) {}

  void OnData(std::string_view bytes) override {
    reader_.Feed(bytes, [this](std::string_view message) {
      values_.clear();
      const std::optional<WatchMessage> read = ReadWatchMessage(message, &values_);
      if (!read || read->canceled) servers_.watch_failure_ = "the server cancelled a watch";
      const std::int64_t now_ns = MonotonicNs();
      servers_.events_ += values_.size();
      for (const std::string_view value : values_) {
        if (!value.empty()) servers_.watch_delay_.Record(now_ns - NodeTraffic::DueOf(value));
      }
      return true;
    });
  }
  void OnEnd(const CallEnd& /*end*/) override { servers_.watch_failure_ = "a watch has ended"; }

 private:
  ApiServers& servers_;
  MessageReader reader_;
  std::vector<std::string_view> values_;
};

ApiServers::ApiServers(const std::vector<Endpoint>* endpoints, std::size_t count)
    : epoll_(::epoll_create1(EPOLL_CLOEXEC)), buffer_(std::make_unique<Connection::ReadBuffer>()) {
  for (std::size_t i = 0; i < count; ++i) {
    const Endpoint& endpoint = (*endpoints)[i % endpoints->size()];
    writers_.push_back(std::make_unique<Link>(epoll_.get(), &endpoint));
    watchers_.push_back(std::make_unique<Link>(epoll_.get(), &endpoint));
  }
}

ApiServers::~ApiServers() = default;

absl::Status ApiServers::Connect(absl::Duration timeout) {
  const std::int64_t until_ns = MonotonicNs() + absl::ToInt64Nanoseconds(timeout);
  for (const auto* links : {&writers_, &watchers_}) {
    for (const std::unique_ptr<Link>& link : *links) {
      link->Connect();
      while (!link->up() && link->last_failure().ok() && MonotonicNs() < until_ns) Serve(until_ns);
      if (!link->last_failure().ok()) return link->last_failure();
      if (!link->up()) {
        return absl::DeadlineExceededError(link->endpoint().authority + ": no connection");
      }
      link->Flush();  // a server closes a connection that sends no preface
    }
  }
  return absl::OkStatus();
}

void ApiServers::Start(std::string_view path, const google::protobuf::MessageLite& request,
                       Done done) {
  Link& link = *writers_[turn_++ % writers_.size()];
  Unary& call = calls_.emplace_back();
  call.servers = this;
  call.position = std::prev(calls_.end());
  call.request = FrameGrpcMessage(request.SerializeAsString());
  call.done = std::move(done);
  if (link.up()) return link.connection().Start(&call, path, call.request);
  call.OnEnd({.grpc_message = {}, .transport = "connection lost"});
}

void ApiServers::Watch(const std::string& prefix, std::int64_t from_revision) {
  etcdserverpb::WatchRequest request;
  etcdserverpb::WatchCreateRequest& create = *request.mutable_create_request();
  create.set_key(prefix);
  create.set_range_end(KubeObjects::RangeOf(prefix).range_end());
  create.set_start_revision(from_revision);
  create.set_prev_kv(true);
  for (const std::unique_ptr<Link>& link : watchers_) {
    Stream* const stream = streams_.emplace_back(std::make_unique<Stream>(this)).get();
    if (link->up()) link->connection().Open(stream, "/etcdserverpb.Watch/Watch");
    if (link->up()) link->connection().Send(stream, FrameGrpcMessage(request.SerializeAsString()));
    link->Flush();
  }
}

void ApiServers::Serve(std::int64_t until_ns) {
  for (const std::unique_ptr<Link>& link : writers_) link->Flush();
  ServeLinks(epoll_.get(), ended_.empty() ? until_ns : 0, buffer_.get(), [] {});
  for (const auto& call : std::exchange(ended_, {})) {
    call->done(call->response.Message());
    calls_.erase(call);
  }
}

}  // namespace stele::load
