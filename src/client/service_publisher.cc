#include "src/client/service_publisher.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/time/clock.h"
#include "src/base/host_name.h"
#include "src/base/service_names.h"
#include "src/base/status_macros.h"
#include "src/client/boot_time.h"
#include "src/client/resumption.h"

namespace stele::client {
namespace {

// A permission that is granted later takes effect within this time.
constexpr absl::Duration kRefusalsLast = absl::Seconds(30);
// A program that stops waits for these calls.
constexpr CallOptions kStopLimit = {absl::Seconds(2)};

}  // namespace

ServicePublisher::ServicePublisher(Client& client, ServiceInstance instance,
                                   const std::string& domain, absl::Duration ttl,
                                   std::function<absl::Status()> confirm)
    : client_(client),
      instance_(std::move(instance)),
      record_(RecordJson(instance_)),
      ttl_(ttl),
      confirm_(std::move(confirm)) {
  report_.machine = absl::AsciiStrToLower(OwnHostName());
  expectation_ =
      ReportJson(instance_, {.reason = "", .since = absl::Now(), .machine = report_.machine});
  keys_[kRecord].name = ServiceKey(domain, instance_.service, instance_.name);
  keys_[kReport].name = kHealthRoot + keys_[kRecord].name;
  keys_[kDrain].name = keys_[kReport].name + kDrainSuffix;
  keys_[kExpected].name = keys_[kReport].name + kExpectedSuffix;
  keys_[kMachineDrain].name = kHostDrainsPrefix + report_.machine;
  keys_[kAddressDrain].name = kHostDrainsPrefix + absl::AsciiStrToLower(instance_.host);
}

RegistrationAttempt ServicePublisher::Publish(ServiceHealth health, const std::string& reason) {
  const bool stops = health == ServiceHealth::kStopping;
  if (stops && (is_failing_ || lease_ == 0)) return {health, Withdraw()};
  if (BootTime() >= forget_refusals_at_) ForgetRefusals();
  // Short enough to try another member before the lease expires.
  const CallOptions limit =
      stops ? kStopLimit : CallOptions{std::clamp(ttl_ / 3, absl::Seconds(1), absl::Seconds(3))};
  absl::Status status =
      health == ServiceHealth::kReady ? absl::OkStatus() : Leave(health, reason, limit);
  if (status.ok()) status = Renew(limit);
  if (status.ok()) status = Reconcile(health, reason, limit);
  is_failing_ = !status.ok();
  if (is_failing_) {
    ForgetRefusals();
    if (stops) return {health, Withdraw()};
    // Renewals would keep a record that cannot be deleted.
    const bool is_unwanted = health != ServiceHealth::kReady || report_.is_drained;
    if (is_unwanted && may_have_record_ && !IsOutage(status)) Withdraw().IgnoreError();
  }
  return {health, status, report_.is_drained, may_write_report_ && keys_[kDrain].may_read,
          keys_[kMachineDrain].may_read};
}

absl::Duration ServicePublisher::Pause() const {
  if (is_failing_) return absl::Milliseconds(300);
  const bool waits =
      report_.is_drained || (needs_confirmation_ && report_.health == ServiceHealth::kStarting);
  return std::min(ttl_ / 3, waits ? absl::Milliseconds(500) : absl::Hours(1));
}

absl::Status ServicePublisher::Withdraw() {
  may_have_record_ = false;
  if (lease_ == 0) return absl::OkStatus();
  const absl::Status revoked = client_.LeaseRevoke(std::exchange(lease_, 0), kStopLimit).status();
  return absl::IsNotFound(revoked) ? absl::OkStatus() : revoked;
}

void ServicePublisher::EndExpectation() {
  if (lease_ == 0 || !may_write_report_ || !keys_[kExpected].may_read) return;
  client_.DeleteRange(DeleteOf(KeyRange::One(keys_[kExpected].name)), kStopLimit).IgnoreError();
}

// Clients should stop coming as soon as possible, so the usual case takes one call. Reconcile does
// what this leaves undone.
absl::Status ServicePublisher::Leave(ServiceHealth health, const std::string& reason,
                                     CallOptions limit) {
  const Key& record = keys_[kRecord];
  if (is_failing_ || !record.is_written || !record.may_read) return absl::OkStatus();
  report_.health = health;
  report_.reason = reason;
  report_.since = absl::Now();
  TxnBuilder txn;
  txn.When(LeaseOf(record.name) == lease_).Then(DeleteOf(KeyRange::One(record.name)));
  if (const std::optional<Operation> report = ChangeOfReport()) txn.Then(*report);
  const auto response = txn.Commit(client_, limit);
  if (response.ok() && response->succeeded()) keys_[kRecord].is_written = false;
  return IsOutage(response.status()) ? response.status() : absl::OkStatus();
}

absl::Status ServicePublisher::Renew(CallOptions limit) {
  if (lease_ != 0) {
    absl::Status renewed = client_.LeaseKeepAliveOnce(lease_, limit).status();
    if (!absl::IsNotFound(renewed)) return renewed;
    lease_ = 0;
  }
  STELE_TRY_ASSIGN(const auto granted, client_.LeaseGrant(absl::ToInt64Seconds(ttl_), 0, limit));
  lease_ = granted.id();
  report_.since = absl::Now();
  for (Key& key : keys_) key.is_written = false;
  return absl::OkStatus();
}

absl::Status ServicePublisher::Reconcile(ServiceHealth given, const std::string& given_reason,
                                         CallOptions limit) {
  constexpr int kRounds = 4;
  for (int round = 0; round < kRounds; ++round) {
    STELE_TRY(Read(limit));
    const bool is_drained =
        keys_[kDrain].found || keys_[kMachineDrain].found || keys_[kAddressDrain].found;
    const Key& own = keys_[kRecord];
    const bool was_deleted = own.is_written && own.may_read && !own.found;
    needs_confirmation_ |= confirm_ && (is_drained || was_deleted);
    ServiceHealth health = given;
    std::string reason = given_reason;
    if (needs_confirmation_ && given == ServiceHealth::kReady && !is_drained) {
      const absl::Status confirmed = confirm_();
      needs_confirmation_ = !confirmed.ok();
      if (needs_confirmation_) {
        health = ServiceHealth::kStarting;
        // The first reason stays, so that one with the time in it does not cause a write each time.
        reason = report_.health == health ? report_.reason : std::string(confirmed.message());
      }
    }
    if (health != report_.health || is_drained != report_.is_drained || was_deleted) {
      report_.since = absl::Now();
    }
    report_.health = health;
    report_.reason = reason;
    report_.is_drained = is_drained;
    const bool is_wanted = health == ServiceHealth::kReady && !is_drained;
    const std::optional<Operation> record = ChangeOfRecord(is_wanted);
    const std::optional<Operation> report = ChangeOfReport();
    may_have_record_ |= is_wanted;
    const Key& expected = keys_[kExpected];
    const bool expects = may_write_report_ && expected.may_read &&
                         health != ServiceHealth::kStopping &&
                         (!expected.found || !expected.is_written);
    if (record || report || expects) {
      TxnBuilder txn;
      for (const Key& key : keys_) {
        if (!key.may_read || &key == &expected) continue;
        txn.When(ModRevisionOf(key.name) == (key.found ? key.found->mod_revision() : 0));
      }
      if (record) txn.Then(*record);
      if (report) txn.Then(*report);
      if (expects) txn.Then(PutOf(expected.name, expectation_));
      const auto response = txn.Commit(client_, limit);
      // A permission, a quota or an alarm that refuses the report must not hold up the record.
      if (!response.ok() && (report || expects) && !IsOutage(response.status())) {
        may_write_report_ = false;
        continue;
      }
      if (!response.ok()) return response.status();
      if (!response->succeeded()) continue;
      keys_[kReport].is_written |= report.has_value();
      keys_[kExpected].is_written |= expects;
    }
    keys_[kRecord].is_written = may_have_record_ = is_wanted;
    return absl::OkStatus();
  }
  return absl::UnavailableError("another client keeps changing the instance's keys");
}

absl::Status ServicePublisher::Read(CallOptions limit) {
  absl::Status status = ReadAllowed(limit);
  if (!absl::IsPermissionDenied(status)) return status;
  for (Key& key : keys_) {
    status = client_.Range(GetOf(KeyRange::One(key.name)), limit).status();
    key.may_read = !absl::IsPermissionDenied(status);
    if (key.may_read && !status.ok()) return status;
  }
  return ReadAllowed(limit);
}

absl::Status ServicePublisher::ReadAllowed(CallOptions limit) {
  TxnBuilder txn;
  for (const Key& key : keys_) {
    if (key.may_read) txn.Then(GetOf(KeyRange::One(key.name)));
  }
  STELE_TRY_ASSIGN(const auto response, txn.Commit(client_, limit));
  auto next = response.responses().begin();
  for (Key& key : keys_) {
    key.found.reset();
    if (!key.may_read || next == response.responses().end()) continue;
    for (const mvccpb::KeyValue& kv : (next++)->response_range().kvs()) key.found = kv;
  }
  return absl::OkStatus();
}

// A key on another lease is taken over once. If that happens again, it belongs to a successor at
// the same address.
std::optional<Operation> ServicePublisher::ChangeOfRecord(bool is_wanted) {
  const Key& key = keys_[kRecord];
  const Operation put = PutOf(key.name, record_, {.lease = lease_});
  const Operation remove = DeleteOf(KeyRange::One(key.name));
  if (!key.may_read) {
    if (is_wanted) return key.is_written ? std::nullopt : std::optional(put);
    return may_have_record_ ? std::optional(remove) : std::nullopt;
  }
  // A plain put takes the key off its lease, and the key would then outlive the program.
  const bool is_edited = key.found && key.found->lease() == 0 && key.is_written;
  const bool is_own = key.found && key.found->lease() == lease_;
  if (!is_wanted) return is_own || is_edited ? std::optional(remove) : std::nullopt;
  if (!key.found || !key.is_written) return put;
  if (is_edited) {
    edited_ = key.found->value();
    return PutOf(key.name, edited_, {.lease = lease_});
  }
  // Another value comes from a restore.
  const bool is_stale = is_own && key.found->value() != record_ && key.found->value() != edited_;
  return is_stale ? std::optional(put) : std::nullopt;
}

std::optional<Operation> ServicePublisher::ChangeOfReport() const {
  const Key& key = keys_[kReport];
  if (!may_write_report_ || !keys_[kDrain].may_read) return std::nullopt;
  const std::string value = ReportJson(instance_, report_);
  if (key.found && key.is_written && key.found->lease() != 0 &&
      (key.found->lease() != lease_ || key.found->value() == value)) {
    return std::nullopt;
  }
  return PutOf(key.name, value, {.lease = lease_});
}

void ServicePublisher::ForgetRefusals() {
  for (Key& key : keys_) key.may_read = true;
  may_write_report_ = true;
  forget_refusals_at_ = BootTime() + kRefusalsLast;
}

}  // namespace stele::client
