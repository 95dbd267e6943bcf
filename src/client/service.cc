#include "src/client/service.h"

#include <arpa/inet.h>

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "src/base/service_names.h"
#include "src/base/status_macros.h"
#include "src/client/service_json.h"
#include "src/client/service_publisher.h"

namespace stele::client {
namespace {

absl::Status Refusal(const char* what, const std::string& text, const std::string& rule) {
  constexpr size_t kShownBytes = 80;
  return absl::InvalidArgumentError(
      absl::StrCat(what, " \"", absl::CHexEscape(text.substr(0, kShownBytes)), "\": ", rule));
}

bool IsServiceLabel(const std::string& text) { return !text.empty() && text == DnsLabel(text); }

bool IsServiceHost(const std::string& host) {
  in6_addr parsed = {};
  if (host.find('\0') != std::string::npos) return false;
  if (inet_pton(AF_INET, host.c_str(), &parsed) == 1 ||
      inet_pton(AF_INET6, host.c_str(), &parsed) == 1) {
    return true;
  }
  const std::vector<std::string> labels =
      absl::StrSplit(absl::AsciiStrToLower(absl::StripSuffix(host, ".")), '.');
  // A name that ends in a number is a mistyped address.
  return std::ranges::all_of(labels, IsServiceLabel) &&
         !std::ranges::all_of(labels.back(), absl::ascii_isdigit);
}

absl::Status ValidateInstance(const ServiceInstance& instance) {
  constexpr size_t kItemsMax = 64;
  constexpr char kLabelRule[] = "it must have 1 to 63 lower-case letters, digits, `-` or `_`";
  if (!IsServiceLabel(instance.service)) return Refusal("service", instance.service, kLabelRule);
  if (!IsServiceHost(instance.host) || instance.host == "0.0.0.0" || instance.host == "::") {
    return Refusal("host", instance.host, "it must be an IP address or a DNS name of the host");
  }
  if (!IsServiceLabel(instance.name)) return Refusal("instance", instance.name, kLabelRule);
  if (instance.port < 0 || instance.port > UINT16_MAX) {
    return absl::InvalidArgumentError("the port must be at most 65535");
  }
  if (instance.weight < 1 || instance.weight > UINT16_MAX) {
    return absl::InvalidArgumentError("the weight must be from 1 to 65535");
  }
  if (instance.tags.size() > kItemsMax || instance.meta.size() > kItemsMax) {
    return absl::InvalidArgumentError("an instance has at most 64 tags and 64 items of metadata");
  }
  for (const std::string& tag : instance.tags) {
    if (const std::string rule = TagProblem(tag); !rule.empty()) return Refusal("tag", tag, rule);
  }
  for (const auto& [name, value] : instance.meta) {
    std::string rule = MetaProblem(name, value);
    if (rule.empty() && !FitsJson(value)) rule = "a value of metadata must be UTF-8";
    if (!rule.empty()) return Refusal("metadata", name, rule);
  }
  return absl::OkStatus();
}

}  // namespace

std::string ServiceInstance::Address() const { return port == 0 ? host : HostAndPort(host, port); }

absl::StatusOr<std::unique_ptr<ServiceRegistration>> ServiceRegistration::Create(
    Client& client, ServiceInstance instance, RegistrationOptions options) {
  if (instance.name.empty()) instance.name = InstanceNameOf(instance.Address());
  STELE_TRY(ValidateInstance(instance));
  if (options.ttl_seconds < 1) return absl::InvalidArgumentError("the TTL must be at least 1 s");
  auto publisher =
      std::make_unique<ServicePublisher>(client, std::move(instance), options.domain,
                                         absl::Seconds(options.ttl_seconds), options.confirm);
  return std::unique_ptr<ServiceRegistration>(
      new ServiceRegistration(std::move(publisher), std::move(options)));
}

ServiceRegistration::ServiceRegistration(std::unique_ptr<ServicePublisher> publisher,
                                         RegistrationOptions options)
    : publisher_(std::move(publisher)),
      on_attempt_(std::move(options.on_attempt)),
      health_(options.health),
      reason_(std::move(options.reason)),
      thread_([this] { Run(); }) {}

ServiceRegistration::~ServiceRegistration() { Close().IgnoreError(); }

void ServiceRegistration::SetHealth(ServiceHealth health, const std::string& reason) {
  const std::lock_guard lock(mutex_);
  if (is_closing_ || (health_ == health && reason_ == reason)) return;
  health_ = health;
  reason_ = reason;
  ++changes_;
  changed_.notify_all();
}

RegistrationAttempt ServiceRegistration::WaitForAttempt() const {
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [this, wanted = changes_] { return attempted_ >= wanted; });
  return attempt_;
}

absl::Status ServiceRegistration::Close() {
  absl::Status status;
  std::call_once(closed_, [&] {
    {
      const std::lock_guard lock(mutex_);
      const ServiceHealth last = std::exchange(health_, ServiceHealth::kStopping);
      if (last != ServiceHealth::kStopping) {
        reason_ = last == ServiceHealth::kFailing
                      ? "its program has ended while it was failing: " + reason_
                      : "";
        ++changes_;
      }
      is_closing_ = true;
    }
    changed_.notify_all();
    thread_.join();
    if (reason_.empty()) publisher_->EndExpectation();
    status = publisher_->Withdraw();
    status.Update(attempt_.status);
  });
  return status;
}

void ServiceRegistration::Run() {
  std::unique_lock lock(mutex_);
  while (!is_closing_ || attempted_ < changes_) {
    const int64_t change = changes_;
    const ServiceHealth health = health_;
    const std::string reason = reason_;
    lock.unlock();
    const RegistrationAttempt attempt = publisher_->Publish(health, reason);
    if (on_attempt_) on_attempt_(attempt);
    lock.lock();
    attempt_ = attempt;
    attempted_ = change;
    changed_.notify_all();
    changed_.wait_for(lock, absl::ToChronoMilliseconds(publisher_->Pause()),
                      [this] { return is_closing_ || attempted_ < changes_; });
  }
}

ServiceWatch::ServiceWatch(std::string service, ServiceWatchOptions options)
    : service_(std::move(service)),
      options_(std::move(options)),
      prefix_(ServiceKey(options_.domain, service_, "")) {}

absl::StatusOr<std::unique_ptr<ServiceWatch>> ServiceWatch::Create(Client& client,
                                                                   const std::string& service,
                                                                   ServiceWatchOptions options) {
  if (!IsServiceLabel(service)) return Refusal("service", service, "it must be a DNS label");
  if (const std::string rule = TagProblem(options.tag); !options.tag.empty() && !rule.empty()) {
    return Refusal("tag", options.tag, rule);
  }
  std::unique_ptr<ServiceWatch> watch(new ServiceWatch(service, std::move(options)));
  ServiceWatch* const self = watch.get();
  const std::lock_guard first(self->order_mutex_);
  auto copy = LocalCopy::Create(client, KeyRange::Prefix(self->prefix_),
                                [self](const mvccpb::Event& event) {
                                  const std::lock_guard order(self->order_mutex_);
                                  if (self->Take(event.kv()) && self->options_.on_change) {
                                    self->options_.on_change(self->Instances());
                                  }
                                });
  if (!copy.ok()) return copy.status();
  self->copy_ = *std::move(copy);
  for (const auto& [key, kv] : self->copy_->All()) self->Take(kv);
  if (self->options_.on_change) self->options_.on_change(self->Instances());
  return watch;
}

bool ServiceWatch::Take(const mvccpb::KeyValue& kv) {
  std::optional<ServiceInstance> instance = ParseRecordJson(kv.value());
  const std::lock_guard lock(mutex_);
  if (!instance || !IsServiceHost(instance->host) ||
      (!options_.tag.empty() && !std::ranges::binary_search(instance->tags, options_.tag))) {
    return instances_.erase(kv.key()) > 0;
  }
  instance->service = service_;
  instance->name = kv.key().substr(prefix_.size());
  return std::exchange(instances_[kv.key()], *instance) != *instance;
}

std::vector<ServiceInstance> ServiceWatch::Instances() const {
  const std::lock_guard lock(mutex_);
  std::vector<ServiceInstance> instances;
  instances.reserve(instances_.size());
  for (const auto& [key, instance] : instances_) instances.push_back(instance);
  return instances;
}

}  // namespace stele::client
