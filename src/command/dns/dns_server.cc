#include "src/command/dns/dns_server.h"

#include <poll.h>
#include <sys/eventfd.h>
#include <sys/random.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <thread>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "src/base/status_macros.h"
#include "src/command/dns/dns_answer.h"
#include "src/command/dns/dns_forwarder.h"
#include "src/command/dns/dns_socket.h"
#include "src/command/dns/local_networks.h"
#include "src/command/dns/reply_budget.h"
#include "src/command/system/files.h"

namespace stele {
namespace dns {
namespace {

constexpr size_t kMaxConnections = 128;
constexpr std::chrono::seconds kIdleTimeout(10);
// How many datagrams one turn of the loop takes.
constexpr int kDatagramBatch = 64;

struct Connection {
  MessageChannel channel;
  SocketAddress client;
  Clock::time_point deadline;
  int unanswered = 0;
};

// Leaves out those that are the server at `own`.
absl::StatusOr<std::vector<SocketAddress>> ParseUpstreams(const Strings& texts,
                                                          const SocketAddress& own) {
  const std::vector<Interface> interfaces = ReadInterfaces();
  std::vector<SocketAddress> upstreams;
  for (const std::string& text : texts) {
    STELE_TRY_ASSIGN(const SocketAddress upstream, ParseServerAddress(text));
    if (!ArrivesAt(interfaces, upstream, own)) upstreams.push_back(upstream);
  }
  return upstreams;
}

class PollingServer final : public DnsServer {
 public:
  PollingServer(const Catalog& catalog, DnsOptions options, Listeners listeners,
                Forwarder forwarder, Descriptor stop)
      : catalog_(catalog),
        options_(std::move(options)),
        listeners_(std::move(listeners)),
        stop_(std::move(stop)),
        forwarder_(std::move(forwarder)),
        thread_([this] { Run(); }) {}

  ~PollingServer() override {
    eventfd_write(stop_.get(), 1);
    if (thread_.joinable()) thread_.join();
  }

  std::string address() const override { return listeners_.address.ToString(); }

  void Finish() override {
    is_finishing_ = true;
    eventfd_write(stop_.get(), 1);
    thread_.join();
  }

 private:
  enum FixedWait { kStop, kUdp, kTcp, kFixedWaits };
  // An empty reply means that there is none.
  using Reply = std::function<void(const std::string&)>;

  void Run() {
    while (is_listening_ || forwarder_.is_waiting()) {
      const std::vector<pollfd> waits = Wait();
      if (waits[kStop].revents != 0) {
        if (!is_finishing_) return;
        is_listening_ = false;
      }
      forwarder_.Process(std::span(waits).subspan(kFixedWaits + connections_.size()));
      for (size_t i = 0; i < connections_.size(); ++i) {
        Serve(connections_[i], waits[kFixedWaits + i].revents);
      }
      std::erase_if(connections_, [](const auto& connection) { return IsOver(*connection); });
      if (!is_listening_) continue;
      if (waits[kUdp].revents != 0) ServeDatagrams();
      if (waits[kTcp].revents != 0) Accept();
    }
  }

  std::vector<pollfd> Wait() const {
    const bool accepts = Clock::now() >= accept_after_;
    Clock::time_point deadline = accepts ? Clock::time_point::max() : accept_after_;
    std::vector<pollfd> waits = {{is_listening_ ? stop_.get() : -1, POLLIN, 0},
                                 {is_listening_ ? listeners_.udp.get() : -1, POLLIN, 0},
                                 {accepts && is_listening_ ? listeners_.tcp.get() : -1, POLLIN, 0}};
    for (const auto& connection : connections_) {
      waits.push_back({connection->channel.fd(), connection->channel.events(), 0});
      deadline = std::min(deadline, connection->deadline);
    }
    forwarder_.Prepare(waits, deadline);
    int timeout = -1;
    if (deadline != Clock::time_point::max()) {
      const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - Clock::now());
      timeout = std::max(0, static_cast<int>(left.count()));
    }
    poll(waits.data(), waits.size(), timeout);
    return waits;
  }

  void ServeDatagrams() {
    for (int i = 0; i < kDatagramBatch; ++i) {
      ReturnPath path;
      std::optional<std::string> message = ReceiveDatagram(listeners_.udp.get(), path);
      if (!message) return;
      Handle(*std::move(message), false, path.client, [this, path](const std::string& reply) {
        if (!reply.empty()) SendDatagram(listeners_.udp.get(), reply, path);
      });
    }
  }

  void Accept() {
    SocketAddress client = {.length = sizeof(client.storage)};
    Descriptor socket(accept4(listeners_.tcp.get(), client.address(), &client.length,
                              SOCK_NONBLOCK | SOCK_CLOEXEC));
    if (socket.get() < 0) {
      // Without free descriptors the listener stays readable, and the loop would spin.
      if (errno != EAGAIN) accept_after_ = Clock::now() + std::chrono::milliseconds(100);
      return;
    }
    if (connections_.size() == kMaxConnections) {
      connections_.erase(std::ranges::min_element(connections_, {},
                                                  [](const auto& each) { return each->deadline; }));
    }
    connections_.push_back(std::make_shared<Connection>(
        Connection{{std::move(socket), true}, client, Clock::now() + kIdleTimeout}));
  }

  void Serve(const std::shared_ptr<Connection>& connection, short ready) {
    connection->channel.OnReady(ready);
    while (!connection->channel.has_output()) {
      std::optional<std::string> message = connection->channel.TakeMessage();
      if (!message) return;
      connection->deadline = Clock::now() + kIdleTimeout;
      ++connection->unanswered;
      Handle(*std::move(message), true, connection->client,
             [weak = std::weak_ptr(connection)](const std::string& reply) {
               const std::shared_ptr<Connection> open = weak.lock();
               if (open == nullptr) return;
               --open->unanswered;
               if (!reply.empty()) open->channel.Send(reply);
             });
    }
  }

  static bool IsOver(const Connection& connection) {
    const MessageChannel& channel = connection.channel;
    return channel.failed() || Clock::now() >= connection.deadline ||
           (channel.ended() && !channel.has_output() && connection.unanswered == 0);
  }

  void Handle(std::string message, bool over_tcp, const SocketAddress& client, const Reply& reply) {
    const bool is_local = IsLocal(client);
    if (is_local) FollowResolvConf();
    const std::string text = client.ToString();
    const std::string address = text.substr(0, text.rfind(':'));
    std::vector<SocketAddress> own_upstreams = OwnUpstreams(address);
    Query query = {
        .wire = std::move(message),
        .over_tcp = over_tcp,
        .may_forward = is_local && (forwarder_.has_upstreams() || !own_upstreams.empty()),
        .server_address = options_.advertised_address,
        .client_address = address,
        .forwards_other_names = options_.forwards_other_names,
        .is_local = is_local};
    if (getrandom(&query.random, sizeof(query.random), 0) < 0) return reply("");
    const Decision decision = Answer(catalog_, query);
    // Only a datagram can have a forged source, and only a longer reply amplifies it.
    if (!is_local && !over_tcp && decision.reply.size() > query.wire.size() &&
        !budget_.Spend(IpOf(*client.address()), decision.reply.size(), Clock::now())) {
      if (options_.on_limited && Clock::now() >= report_limit_after_) {
        report_limit_after_ = Clock::now() + std::chrono::minutes(1);
        options_.on_limited(address);
      }
      return reply(WithoutRecords(query, decision.reply));
    }
    if (decision.forward.empty()) return reply(decision.reply);
    forwarder_.Ask(
        decision.forward, over_tcp,
        [query, decision, reply](const std::optional<std::string>& upstream) {
          reply(upstream ? Relay(query, decision, *upstream) : decision.reply);
        },
        std::move(own_upstreams));
  }

  std::vector<SocketAddress> OwnUpstreams(const std::string& client) const {
    const std::shared_ptr<const PrivateNames> directory = catalog_.directory();
    if (directory == nullptr || directory->ClientAt(client) != PrivateNames::Client::kOpen) {
      return {};
    }
    const Strings listed = UpstreamsIn(
        ContentOf(absl::StrCat(options_.resolver_directory, "/", client, ".upstreams")));
    if (listed.empty()) return {};
    return ParseUpstreams(listed, listeners_.address).value_or(std::vector<SocketAddress>());
  }

  void FollowResolvConf() {
    if (options_.resolv_conf.empty() || Clock::now() < read_resolv_conf_after_) return;
    read_resolv_conf_after_ = Clock::now() + std::chrono::seconds(1);
    Strings listed = UpstreamsIn(ContentOf(options_.resolv_conf));
    // A file without servers is being rewritten, or the network is down.
    if (listed.empty() || listed == listed_upstreams_) return;
    auto upstreams = ParseUpstreams(listed, listeners_.address);
    if (!upstreams.ok()) return;
    listed_upstreams_ = std::move(listed);
    forwarder_.SetUpstreams(*std::move(upstreams));
  }

  bool IsLocal(const SocketAddress& client) {
    if (IsAttached(options_.trusted_networks, client)) return true;
    // An unknown client prompts an earlier look, because the engine creates its bridge only when
    // the first container starts.
    const std::chrono::milliseconds max_age(IsAttached(interfaces_, client) ? 5000 : 100);
    if (Clock::now() - interfaces_read_at_ > max_age) {
      interfaces_ = ReadInterfaces();
      interfaces_read_at_ = Clock::now();
    }
    return IsAttached(interfaces_, client);
  }

  const Catalog& catalog_;
  const DnsOptions options_;
  const Listeners listeners_;
  const Descriptor stop_;
  Forwarder forwarder_;
  std::vector<std::shared_ptr<Connection>> connections_;
  Clock::time_point accept_after_;
  std::vector<Interface> interfaces_;
  Clock::time_point interfaces_read_at_;
  Strings listed_upstreams_;  // in the resolv.conf
  Clock::time_point read_resolv_conf_after_;
  ReplyBudget budget_;
  Clock::time_point report_limit_after_;
  std::atomic<bool> is_finishing_ = false;
  bool is_listening_ = true;
  std::thread thread_;  // last, because it uses the other members
};

}  // namespace
}  // namespace dns

absl::StatusOr<std::unique_ptr<DnsServer>> DnsServer::Start(const Catalog& catalog,
                                                            const DnsOptions& options) {
  STELE_TRY_ASSIGN(const dns::SocketAddress address, dns::ParseServerAddress(options.listen));
  STELE_TRY_ASSIGN(dns::Listeners listeners, dns::Listen(address));
  return Start(catalog, options, std::move(listeners));
}

absl::StatusOr<std::unique_ptr<DnsServer>> DnsServer::Start(const Catalog& catalog,
                                                            const DnsOptions& options,
                                                            dns::Listeners listeners) {
  if (const absl::Status valid = ValidateDnsName(catalog.domain()); !valid.ok()) {
    return absl::InvalidArgumentError(absl::StrCat("domain ", valid.message()));
  }
  STELE_TRY_ASSIGN(auto upstreams, dns::ParseUpstreams(options.upstreams, listeners.address));
  dns::Forwarder forwarder;
  forwarder.SetUpstreams(std::move(upstreams));
  Descriptor stop(eventfd(0, EFD_CLOEXEC));
  if (stop.get() < 0) return absl::ResourceExhaustedError("too many open files; raise the limit");
  return std::make_unique<dns::PollingServer>(catalog, options, std::move(listeners),
                                              std::move(forwarder), std::move(stop));
}

Strings UpstreamsIn(const std::string& resolv_conf_text) {
  Strings upstreams;
  for (const absl::string_view line : absl::StrSplit(resolv_conf_text, '\n')) {
    const Strings words = absl::StrSplit(line.substr(0, line.find_first_of("#;")),
                                         absl::ByAnyChar(" \t\r"), absl::SkipEmpty());
    if (words.size() >= 2 && words[0] == "nameserver" && dns::ParseServerAddress(words[1]).ok()) {
      upstreams.push_back(words[1]);
    }
  }
  return upstreams;
}

}  // namespace stele
