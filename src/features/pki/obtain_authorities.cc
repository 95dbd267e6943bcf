#include "src/features/pki/obtain_authorities.h"

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/base/monotonic_time.h"
#include "src/base/pki/authorities.h"
#include "src/base/pki/join_client.h"
#include "src/base/pki/private_file.h"
#include "src/base/prefix.h"
#include "src/base/status_macros.h"
#include "src/features/pki/join_calls.h"
#include "src/server/start/obstacle.h"
#include "src/storage/member/data_origin.h"

namespace stele::server {
namespace {

constexpr char kUsedTokenName[] = "/used-token";  // has its digest
constexpr absl::Duration kAttemptInterval = absl::Milliseconds(500);
constexpr absl::Duration kWaitReportInterval = absl::Minutes(1);

class AuthoritySearch {
 public:
  AuthoritySearch(const Options& options, const SecureStart& start, UsedDirectory* directory,
                  stelepb::Enrolment* state)
      : options_(options), start_(start), directory_(*directory), state_(*state) {
    for (const std::string& each : options_.join) {
      const std::string address = pki::ParseAddress(each)->Text();
      is_first_ |= address == state_.address() && others_.empty();
      if (address != state_.address()) others_.push_back(address);
    }
  }

  absl::Status Run() {
    if (state_.has_authorities() && (others_.empty() || BelongsWithOthers())) {
      return EnrolAgainIfTokenIsNewer();
    }
    // An adoption makes no cluster, and the store tells later whether it has CAs already.
    if (options_.init && (others_.empty() || (options_.adopt && is_first_))) {
      return MakeAuthorities();
    }
    ReadToken();
    absl::Status logged;
    absl::Time report_at;
    while (!start_.give_up()) {
      absl::Status status = Attempt();
      if (!absl::IsUnavailable(status)) return status;
      if (std::exchange(logged, status) != status || MonotonicNow() >= report_at) {
        report_at = MonotonicNow() + kWaitReportInterval;
        spdlog::warn("--join: {}", std::string(status.message()));
      }
      absl::SleepFor(kAttemptInterval);
      if (options_.join_token_file != "-") ReadToken();
    }
    return absl::CancelledError("asked to stop");
  }

 private:
  // False for a cluster that --init may have made by accident on a wiped disk, and for a restored
  // one, which may also have been restored on the other hosts.
  bool BelongsWithOthers() const {
    const stelepb::BootRecord boot = BootRecordIn(options_.data_dir);
    return state_.belongs_with_others() || !state_.peer_urls().empty() || boot.members_size() > 1 ||
           (DataOrigin::Of(boot).IsDerived() && !is_restored_) ||
           pki::ReadPrivateFile(pki_ + kUsedTokenName).ok();
  }

  void ReadToken() {
    if (options_.join_token_file.empty()) return;
    token_ = pki::ReadTokenFile(options_.join_token_file);
    if (!token_.ok()) token_ = Prefix("--join-token-file: ", token_.status());
  }

  bool IsTokenOwn() const {
    return token_.ok() && token_->authority_id == pki::IdOf(state_.authorities().current());
  }

  // Unavailable: the host waits, for that reason.
  absl::Status Attempt() {
    // Nobody has joined a restored member yet, so a host with the same CAs runs another cluster.
    if (IsTokenOwn() && !is_restored_) return absl::OkStatus();
    STELE_TRY_ASSIGN(const bool has_data, directory_.HasData());
    const std::string beside = DataBeside(options_.data_dir);
    const bool has_token = !absl::IsNotFound(token_.status());
    PeerReport greetings = {PeerAnswer::kSilent};
    if (!has_token && (options_.init || state_.has_authorities())) {
      greetings = GreetHosts(others_, is_restored_ ? stelepb::Authorities() : state_.authorities());
    }
    storage::PosixFileSystem fs;
    const RefusalRecord record(&fs, options_.data_dir + "/member", PeerAnswer::kOtherCluster,
                               {BootRecordIn(options_.data_dir).cluster_id(), {}});
    const NewHostFacts facts = {.has_init = options_.init,
                                .is_first = is_first_,
                                .is_listed = others_.size() < options_.join.size(),
                                .has_token = has_token,
                                .has_authorities = state_.has_authorities(),
                                .has_data = has_data,
                                .has_data_beside = !beside.empty(),
                                .recorded = record.Read().answer,
                                .others = greetings.answer};
    const StartPlan plan = PlanEnrolment(facts);
    if (plan.step == StartStep::kEnrol) return EnrolFirstTime(has_data);
    if (plan.obstacle == StartObstacle::kNone) {
      state_.set_belongs_with_others(facts.others != PeerAnswer::kSilent);
      return facts.has_authorities ? absl::OkStatus() : MakeAuthorities();
    }
    if (plan.obstacle == StartObstacle::kNoToken) {
      return plan.step == StartStep::kWait ? Wait(has_data, greetings) : token_.status();
    }
    if (plan.step == StartStep::kWait) {
      return absl::UnavailableError(Explain(plan.obstacle, beside, options_));
    }
    record.Write(greetings);
    greetings.Add(record.Read());
    return absl::FailedPreconditionError(Explain(plan.obstacle, greetings.details, options_));
  }

  absl::Status Wait(bool has_data, const PeerReport& greetings) {
    // Two hosts that each list themselves first must not take each other for empty.
    if (!is_first_ && !has_data && empty_port_ == nullptr) {
      empty_port_ = std::make_unique<EmptyHostPort>();
      const absl::Status status =
          empty_port_->Start(JoinListenAddress(*pki::ParseAddress(state_.address())),
                             options_.data_dir + "/fixtures/join", start_.no_routes);
      if (!status.ok()) return absl::FailedPreconditionError(status.message());
    }
    std::string text = Explain(StartObstacle::kNoToken, greetings.details, options_);
    if (greetings.answer != PeerAnswer::kOtherCluster) {
      text += fmt::format(
          ". {} starts {} once all other hosts answer that they have no data and no token",
          is_first_ ? "This host" : others_.front(),
          is_first_ && has_data ? "with its data" : "a new cluster");
    }
    if (has_data && !is_first_) text += fmt::format(", but {} has data", options_.data_dir);
    if (is_restored_) {
      text +=
          ". Restore a backup only on the first host of --join, move the data directory away on "
          "the others, and take lost hosts out of the list";
    }
    return absl::UnavailableError(text);
  }

  absl::Status MakeAuthorities() {
    const int members = BootRecordIn(options_.data_dir).members_size();
    if (members > 1 && !options_.adopt) {
      return absl::FailedPreconditionError(fmt::format(
          "--init: {} has the data of a cluster of {} members, which new CAs would split. To move "
          "that cluster to managed TLS, keep the member's former flags and add --adopt "
          "(secure_cluster.md)",
          options_.data_dir, members));
    }
    state_.set_is_founding(LacksMemberData(options_.data_dir));
    stelepb::Authorities& authorities = *state_.mutable_authorities();
    authorities.set_lifetime_s(absl::ToInt64Seconds(options_.cert_lifetime));
    authorities.set_is_adopted(options_.adopt);
    return pki::NewAuthority(absl::Now(), authorities.mutable_current(), state_.add_keys());
  }

  absl::Status EnrolFirstTime(bool has_data) {
    empty_port_.reset();
    absl::Status status = token_.ok() ? Enrol() : token_.status();
    if (is_of_other_cluster_ && !has_data && !options_.adopt) {
      status = directory_.SetAsideAsUnused();
      if (!status.ok()) return Prefix("--join: ", status);
      state_.clear_authorities();
      state_.clear_keys();
      status = Enrol();
    }
    if (status.ok()) return status;
    if (absl::IsUnavailable(status)) {
      return absl::UnavailableError(absl::StrCat(
          status.message(), "; retrying. That member must run, and have --init or --join",
          options_.init ? ". If the token's cluster is gone, remove " + options_.join_token_file
                        : ""));
    }
    // With the flags of all hosts, a wiped one still has the token of its first start.
    if (options_.init && !is_of_other_cluster_) {
      return absl::UnavailableError(absl::StrCat(
          status.message(), ". Waiting for a valid token in ", options_.join_token_file));
    }
    return token_.ok() ? Prefix("--join: ", status) : status;
  }

  // A member that was removed and has missed a rotation gets back in with a new token.
  absl::Status EnrolAgainIfTokenIsNewer() {
    if (others_.empty() || options_.join_token_file == "-") return absl::OkStatus();
    ReadToken();
    // A start must not wait for other members because of a token that has done its work.
    if (!token_.ok() || IsTokenOwn() ||
        pki::ReadPrivateFile(pki_ + kUsedTokenName).value_or("") == pki::DigestOf(token_->Text())) {
      return absl::OkStatus();
    }
    const absl::Status status = Enrol();
    if (is_of_other_cluster_ && BootRecordIn(options_.data_dir).members_size() == 1) {
      return Prefix("--join: ", status);
    }
    if (!status.ok()) {
      spdlog::info("--join-token-file is not used: {}", std::string(status.message()));
    }
    return absl::OkStatus();
  }

  // One attempt, which sets is_of_other_cluster_. REQUIRES: token_.ok()
  absl::Status Enrol() {
    // The key is on the disk before the token is tied to it.
    STELE_TRY_ASSIGN(const auto signing_request, pki::SigningRequestOfKeyFile(pki_ + "/peer.key"));
    stelepb::JoinRequest request;
    request.set_kind(stelepb::JoinRequest::ENROL_MEMBER);
    request.set_signing_request(signing_request);
    const stelepb::BootRecord boot = BootRecordIn(options_.data_dir);
    const std::uint64_t own_cluster = boot.cluster_id();
    std::uint64_t greeted_cluster = 0;
    const auto transport = [&](const std::string& url, const std::string& ca_file,
                               const stelepb::JoinRequest& sent) {
      // Equal IDs prove nothing: a first start without flags gives every host the same ones.
      is_of_other_cluster_ = !ca_file.empty() && own_cluster != 0 &&
                             (own_cluster != greeted_cluster || boot.members_size() == 1);
      if (is_of_other_cluster_) {
        return absl::StatusOr<stelepb::JoinResponse>(absl::FailedPreconditionError(fmt::format(
            "{} has the data of cluster {:x}, but the token is for cluster {:x}{}. Give "
            "another --data-dir, or move this one away; the token is still unused",
            options_.data_dir, own_cluster, greeted_cluster,
            own_cluster == greeted_cluster ? ", another one with the same ID" : "")));
      }
      absl::StatusOr<stelepb::JoinResponse> response = AskJoinPort(url, ca_file, sent);
      if (response.ok()) greeted_cluster = response->authorities().cluster_id();
      return response;
    };
    STELE_TRY_ASSIGN(const auto response, pki::Enrol(transport, others_, *token_, request, pki_));
    *state_.mutable_authorities() = response.authorities();
    *state_.mutable_keys() = response.keys();
    *state_.mutable_peer_urls() = response.peer_urls();
    state_.set_is_founding(false);
    return pki::WritePrivateFile(pki_ + kUsedTokenName, pki::DigestOf(token_->Text()));
  }

  const Options& options_;
  const SecureStart& start_;
  UsedDirectory& directory_;
  stelepb::Enrolment& state_;
  const std::string pki_ = PkiDirectory(options_.data_dir);
  const bool is_restored_ = DataOrigin::Of(BootRecordIn(options_.data_dir)).IsNewlyRestoredAlone();
  std::vector<std::string> others_;  // the addresses of --join but this host's
  bool is_first_ = false;
  absl::StatusOr<pki::Token> token_ =
      absl::NotFoundError("--join: needs --join-token-file; `stele member invite` prints both");
  bool is_of_other_cluster_ = false;  // the directory's data, and the token
  std::unique_ptr<EmptyHostPort> empty_port_;
};

}  // namespace

absl::Status ObtainAuthorities(const Options& options, const SecureStart& start,
                               UsedDirectory* directory, stelepb::Enrolment* state) {
  return AuthoritySearch(options, start, directory, state).Run();
}

}  // namespace stele::server
