#include "src/features/follow/grpc_source.h"

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "src/base/curl/client.h"
#include "src/base/prefix.h"
#include "src/base/status_macros.h"
#include "src/base/text/text_file.h"
#include "src/base/url.h"
#include "src/features/follow/snapshot_download.h"
#include "src/features/follow/source_link.h"
#include "src/server/flags/password_file.h"
#include "src/server/flags/tls_options.h"
#include "src/server/rpc/errors.h"
#include "src/server/tls/pem_files.h"
#include "src/server/tls/tls_layer.h"

namespace stele::server {
namespace {

constexpr absl::Duration kConnectTimeout = absl::Seconds(2);
constexpr std::size_t kStreamQueueBytes = std::size_t{8} << 20U;
constexpr std::size_t kMessageBytesLeast = std::size_t{16} << 20U;
constexpr std::size_t kMessageBytesMost = std::size_t{1} << 30U;
constexpr std::size_t kMetricsBytesMax = std::size_t{16} << 20U;

// A stream with its own connection and thread. The thread waits while the queue is full.
class LinkStream final : public SourceStream {
 public:
  // `on_failure` is called on that thread.
  LinkStream(SourceLink::Options options, SourceCall call, bool is_last,
             std::function<void()> on_failure)
      : call_(std::move(call)),
        is_last_(is_last),
        on_failure_(std::move(on_failure)),
        link_(&loop_, std::move(options), [this] { OnLinkChanged(); }) {
    loop_.Post([this] { link_.Connect(); });
    loop_.Start();
  }
  ~LinkStream() override {
    End(absl::CancelledError());
    loop_.Stop();
  }
  LinkStream(const LinkStream&) = delete;
  LinkStream& operator=(const LinkStream&) = delete;

  absl::StatusOr<std::optional<std::string>> Next(absl::Duration patience) override {
    std::unique_lock lock(mutex_);
    changed_.wait_for(lock, absl::ToChronoMicroseconds(patience),
                      [this] { return !queue_.empty() || !end_.ok(); });
    if (queue_.empty() && !end_.ok()) return end_;
    if (queue_.empty()) return std::optional<std::string>();
    std::optional<std::string> message = std::move(queue_.front());
    queue_.pop_front();
    bytes_ -= message->size();
    changed_.notify_all();
    return message;
  }

 private:
  void OnLinkChanged() {
    const auto on_end = [this](const absl::Status& status) {
      if (End(status.ok() ? absl::OutOfRangeError("the stream has ended") : status)) on_failure_();
    };
    if (const absl::Status usable = link_.Usable(); !usable.ok()) return on_end(usable);
    link_.Open(call_, is_last_, {[this](std::string_view message) { Push(message); }, on_end});
  }

  void Push(std::string_view message) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this] { return bytes_ < kStreamQueueBytes || !end_.ok(); });
    if (!end_.ok()) return;
    bytes_ += queue_.emplace_back(message).size();
    changed_.notify_all();
  }

  // Returns whether this is the first end, and a failure.
  bool End(const absl::Status& status) {
    const std::lock_guard lock(mutex_);
    const bool is_first = end_.ok();
    end_.Update(status);
    changed_.notify_all();
    return is_first && !absl::IsOutOfRange(status);
  }

  const SourceCall call_;
  const bool is_last_;
  const std::function<void()> on_failure_;
  std::mutex mutex_;  // guards the next three
  std::deque<std::string> queue_;
  std::size_t bytes_ = 0;
  absl::Status end_;
  std::condition_variable changed_;
  EventLoop loop_{"follow-stream"};
  SourceLink link_;
};

// A queued call. It fails if it is destroyed unsent, for example by a loop that has stopped.
struct UnsentCall {
  UnsentCall(SourceCall call_in, Source::Done done_in)
      : call(std::make_shared<const SourceCall>(std::move(call_in))), done(std::move(done_in)) {}
  ~UnsentCall() {
    if (done) done(UnreachableError(std::string(StoppedError().message())));
  }
  UnsentCall(const UnsentCall&) = delete;
  UnsentCall& operator=(const UnsentCall&) = delete;

  const std::shared_ptr<const SourceCall> call;
  const std::int64_t made_ns = EventLoop::SteadyNow();
  Source::Done done;
};

class GrpcSource final : public Source {
 public:
  // `anonymous_tls` has no certificate. It is null if `tls` has none either.
  GrpcSource(GrpcSourceDependencies deps, std::shared_ptr<StreamLayer> tls,
             std::shared_ptr<StreamLayer> anonymous_tls)
      : deps_(std::move(deps)),
        options_(deps_.options),
        tls_(std::move(tls)),
        anonymous_tls_(std::move(anonymous_tls)) {
    if (endpoints().empty()) return;
    loop_ = std::make_unique<EventLoop>("follow");
    for (std::size_t i = 0; i < endpoints().size(); ++i) {
      links_.push_back(std::make_unique<SourceLink>(loop_.get(), LinkOptions(i), [this] {
        for (auto& each : std::exchange(waiting_, {})) Send(std::move(each), /*may_connect=*/false);
      }));
    }
    loop_->Start();
  }
  ~GrpcSource() override { Stop(); }
  GrpcSource(const GrpcSource&) = delete;
  GrpcSource& operator=(const GrpcSource&) = delete;

  const std::vector<std::string>& endpoints() const override { return options_.urls; }

  SourceLogin Login() const override {
    if (!options_.user.empty()) {
      return {options_.user, ReadPasswordFile(options_.password_file).value_or("")};
    }
    const auto chain = ParseCertificates(text::ReadTextFile(options_.cert).value_or(""));
    return {chain.ok() ? CommonNameOf(chain->front().get()) : "", std::nullopt};
  }

  void Call(SourceCall call, Done done) override {
    if (loop_ == nullptr) return done(UnreachableError("this member was started without --follow"));
    loop_->Post(
        [this, unsent = std::make_unique<UnsentCall>(std::move(call), std::move(done))]() mutable {
          Send(std::move(unsent), /*may_connect=*/true);
        });
  }

  // A caller has made a call before, so there is an endpoint.
  std::unique_ptr<SourceStream> Watch(std::string request) override {
    return OpenStream("/etcdserverpb.Watch/Watch", std::move(request), /*is_last=*/false);
  }

  absl::StatusOr<std::unique_ptr<SourceCopy>> Copy(const Progress& progress) override {
    const auto stream = OpenStream("/etcdserverpb.Maintenance/Snapshot", "", /*is_last=*/true);
    return DownloadSnapshot(stream.get(), deps_.files,
                            absl::StrCat(deps_.work_dir, "/follow-", ++downloads_), progress);
  }

  absl::StatusOr<std::string> MetricsPage(int endpoint, absl::Duration timeout) override {
    const std::size_t chosen =
        endpoint == kAnyEndpoint ? preferred_.load() : static_cast<std::size_t>(endpoint);
    STELE_TRY_ASSIGN(const std::unique_ptr<curl::Client> client, curl::Client::Create());
    client->Set(CURLOPT_NOPROXY, "*");
    client->Set(CURLOPT_TIMEOUT_MS, absl::ToInt64Milliseconds(timeout) + 1);
    if (!options_.cert.empty()) {
      client->Set(CURLOPT_SSLCERT, options_.cert.c_str());
      client->Set(CURLOPT_SSLKEY, options_.key.c_str());
    }
    std::string page;
    const curl::Outcome outcome =
        client->Perform({.url = endpoints()[chosen] + "/metrics",
                         .ca_file = options_.cacert,
                         .on_data = [&page](std::string_view data) {
                           return page.append(data).size() < kMetricsBytesMax;
                         }});
    if (outcome.code != CURLE_OK) return absl::UnavailableError(outcome.summary);
    if (outcome.http_status == 200) return page;
    return absl::UnavailableError(absl::StrCat("HTTP status ", outcome.http_status));
  }

  bool AnswersWithoutCertificate() override {
    if (anonymous_tls_ == nullptr) return true;
    SourceLink::Options link = LinkOptions(preferred_);
    if (link.connection.tls == nullptr) return true;
    link.connection.tls = anonymous_tls_;
    link.user.clear();
    LinkStream stream(std::move(link), {"/etcdserverpb.Maintenance/Status", ""}, /*is_last=*/true,
                      [] {});
    const auto response = stream.Next(2 * kConnectTimeout);
    return response.ok() ? response->has_value() : LacksRootRole(response.status());
  }

  void Stop() override {
    if (loop_ == nullptr) return;
    loop_->Stop();
    waiting_.clear();
    links_.clear();
  }

 private:
  SourceLink::Options LinkOptions(std::size_t endpoint) const {
    const Url url = *ParseUrl(endpoints()[endpoint]);
    SourceLink::Options link;
    link.connection.address = url.HostPort();
    link.connection.tls = url.tls ? tls_ : nullptr;
    link.connection.connect_timeout = kConnectTimeout;
    // A message is held three times: as it arrives, in the queue, and parsed.
    link.connection.max_receive_message_bytes =
        std::clamp(deps_.read_bytes / 3, kMessageBytesLeast, kMessageBytesMost);
    link.user = options_.user;
    link.password = [this] {
      absl::StatusOr<std::string> password = ReadPasswordFile(options_.password_file);
      if (!password.ok()) password = Prefix("--follow-password-file: ", password.status());
      return password;
    };
    link.cluster_id = deps_.cluster_id;
    link.own_cluster_id = deps_.own_cluster_id;
    return link;
  }

  std::unique_ptr<SourceStream> OpenStream(std::string path, std::string request, bool is_last) {
    const std::size_t endpoint = preferred_;
    return std::make_unique<LinkStream>(
        LinkOptions(endpoint),
        SourceCall{std::move(path), std::move(request), absl::InfiniteDuration()}, is_last,
        [this, endpoint] { Avoid(endpoint); });
  }

  void Avoid(std::size_t endpoint) {
    preferred_.compare_exchange_strong(endpoint, (endpoint + 1) % endpoints().size());
  }

  void Send(std::unique_ptr<UnsentCall> unsent, bool may_connect) {
    const bool is_pinned = unsent->call->endpoint != kAnyEndpoint;
    const std::size_t first =
        is_pinned ? static_cast<std::size_t>(unsent->call->endpoint) : preferred_.load();
    bool is_connecting = false;
    bool is_refused = false;
    std::string reasons;
    for (std::size_t i = 0; i < (is_pinned ? 1 : links_.size()); ++i) {
      const std::size_t endpoint = (first + i) % links_.size();
      SourceLink& link = *links_[endpoint];
      if (may_connect) link.Connect();
      const absl::Status usable = link.Usable();
      if (usable.ok()) {
        if (!is_pinned) preferred_ = endpoint;
        return SendTo(endpoint, unsent.get());
      }
      is_refused |= IsRefusal(usable);
      is_connecting |= link.is_connecting();
      absl::StrAppend(&reasons, i == 0 ? "" : "; ", endpoints()[endpoint], ": ", usable.message());
    }
    if (is_connecting &&
        absl::Nanoseconds(EventLoop::SteadyNow() - unsent->made_ns) < kConnectTimeout) {
      return waiting_.push_back(std::move(unsent));
    }
    std::exchange(unsent->done, nullptr)(is_refused ? AsRefusal(UnreachableError(reasons))
                                                    : UnreachableError(reasons));
  }

  void SendTo(std::size_t endpoint, UnsentCall* unsent) {
    links_[endpoint]->Call(
        unsent->call, [this, endpoint, done = std::exchange(unsent->done, nullptr)](
                          absl::StatusOr<std::string> bytes) mutable {
          if (absl::IsUnavailable(bytes.status()) || absl::IsDeadlineExceeded(bytes.status())) {
            Avoid(endpoint);
          }
          done(std::move(bytes));
        });
  }

  const GrpcSourceDependencies deps_;
  const FollowOptions& options_;
  const std::shared_ptr<StreamLayer> tls_;
  const std::shared_ptr<StreamLayer> anonymous_tls_;
  std::atomic<std::size_t> preferred_ = 0;
  std::atomic<int> downloads_ = 0;
  std::unique_ptr<EventLoop> loop_;  // null without endpoints; the rest belongs to its thread
  std::vector<std::unique_ptr<SourceLink>> links_;
  std::vector<std::unique_ptr<UnsentCall>> waiting_;  // for a link that is connecting
};

}  // namespace

absl::StatusOr<std::unique_ptr<Source>> OpenGrpcSource(GrpcSourceDependencies deps) {
  const FollowOptions& options = deps.options;
  const auto open = [&options](const std::string& certificate, const std::string& key) {
    return TlsLayer::Open({.name = "connections to the followed cluster",
                           .certificate = {"--follow-cert", certificate},
                           .key = {"--follow-key", key},
                           .authorities = {"--follow-cacert", options.cacert}},
                          TlsRole::kDialer);
  };
  absl::StatusOr<std::shared_ptr<TlsLayer>> tls = std::shared_ptr<TlsLayer>();
  auto anonymous = tls;
  if (HasTlsUrl(options.urls)) {
    tls = open(options.cert, options.key);
    if (!options.cert.empty()) anonymous = open("", "");
  }
  if (!tls.ok() || !anonymous.ok()) return tls.ok() ? anonymous.status() : tls.status();
  return std::unique_ptr<Source>(std::make_unique<GrpcSource>(std::move(deps), *tls, *anonymous));
}

}  // namespace stele::server
