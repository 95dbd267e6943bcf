#include "tests/server/auth/auth_world.h"

#include <algorithm>

namespace stele::server {

namespace pb = etcdserverpb;

AuthWorld::AuthWorld(AuthGate::Options options, const TokenSigner* signer)
    : tokens(&clock, absl::Seconds(300)),
      gate(options, this, &tokens, signer),
      store_(*storage::StateMachine::Open(&engine_, {})),
      seen_(store_->View()) {
  ClientPorts ports;
  ports.facts = this;
  ports.proposer = this;
  ports.reader = this;
  ports.compaction = this;
  ports.lease_clock = this;
  ports.members = this;
  ports.watches = this;
  ports.guard = &gate;
  ports.random = [next = std::uint64_t{100}]() mutable { return ++next; };
  ports.in_background = [](absl::AnyInvocable<void()> task) { task(); };
  ports.in_turn = [](absl::AnyInvocable<void()> task) { task(); };
  ports.defragment = [] { return absl::OkStatus(); };
  ports.now = [] { return absl::ZeroDuration(); };
  ports.make_backup = [](bool /*asks_for_own_format*/, BackupDone done) {
    done(absl::UnavailableError("no backups here"));
  };
  Method watch;
  watch.path = "/etcdserverpb.Watch/Watch";
  watch.kind = MethodKind::kBidiStream;
  ClientLimits limits;
  limits.auth.bcrypt_cost = 4;
  limits.auth.signer = signer;
  limits.auth.in_hash_pool = [](absl::AnyInvocable<void()> task) {
    task();
    return true;
  };
  AddClientMethods(ports, limits, std::move(watch), &rows);
  gate.OnAuthState(seen_->auth());
}

std::shared_ptr<WorldCall> AuthWorld::Ask(const std::string& path,
                                          const google::protobuf::Message& request,
                                          std::map<std::string, std::string> metadata,
                                          std::optional<std::string> common_name) {
  auto call = std::make_shared<WorldCall>(std::move(metadata), std::move(common_name));
  const Method* method = rows.Find(path);
  EXPECT_NE(method, nullptr) << path;
  if (method->on_request) {
    method->on_request(call, request.SerializeAsString());
  } else if (method->on_stream) {
    const std::unique_ptr<CallHandler> handler = method->on_stream(call);
    handler->OnMessage(request.SerializeAsString());
    handler->OnHalfClose();
  } else {
    // The watch service is not in this table: its guard is asked directly.
    gate.Check(path, call, request, [call](const absl::Status& status) { call->Finish(status); });
  }
  return call;
}

absl::Status AuthWorld::StatusOf(const std::string& path, const google::protobuf::Message& request,
                                 const std::string& token) {
  std::map<std::string, std::string> metadata;
  if (!token.empty()) metadata["token"] = token;
  const std::shared_ptr<WorldCall> call = Ask(path, request, std::move(metadata));
  return call->status.value_or(absl::OkStatus());  // what goes on was let in
}

std::string AuthWorld::TokenFor(const std::string& user, const std::string& password) {
  pb::AuthenticateRequest request;
  request.set_name(user);
  request.set_password(password);
  const std::shared_ptr<WorldCall> call = Ask("/etcdserverpb.Auth/Authenticate", request);
  pb::AuthenticateResponse response;
  if (call->written.empty()) return "";
  EXPECT_TRUE(response.ParseFromString(call->written[0]));
  return response.token();
}

void AuthWorld::AddUser(const std::string& name, const std::string& password,
                        const std::vector<std::string>& roles) {
  pb::AuthUserAddRequest request;
  request.set_name(name);
  request.set_password(password);
  ASSERT_TRUE(StatusOf("/etcdserverpb.Auth/UserAdd", request).ok());
  for (const std::string& role : roles) {
    pb::AuthUserGrantRoleRequest grant;
    grant.set_user(name);
    grant.set_role(role);
    ASSERT_TRUE(StatusOf("/etcdserverpb.Auth/UserGrantRole", grant).ok());
  }
}

void AuthWorld::AddRole(const std::string& name) {
  pb::AuthRoleAddRequest request;
  request.set_name(name);
  ASSERT_TRUE(StatusOf("/etcdserverpb.Auth/RoleAdd", request).ok());
}

void AuthWorld::Grant(const std::string& role, authpb::Permission::Type type,
                      const std::string& key, const std::string& range_end) {
  pb::AuthRoleGrantPermissionRequest request;
  request.set_name(role);
  request.mutable_perm()->set_permtype(type);
  request.mutable_perm()->set_key(key);
  request.mutable_perm()->set_range_end(range_end);
  ASSERT_TRUE(StatusOf("/etcdserverpb.Auth/RoleGrantPermission", request).ok());
}

void AuthWorld::Enable() {
  AddUser("root", "root", {"root"});
  ASSERT_TRUE(StatusOf("/etcdserverpb.Auth/AuthEnable", pb::AuthEnableRequest()).ok());
}

storage::CommandResult AuthWorld::Apply(stelepb::Command command) {
  command.set_request_id(1);
  storage::ApplyOutput output;
  const raft::EntryId id{store_->applied_index().Next(), raft::Term{1}};
  std::string bytes = command.SerializeAsString();
  log.push_back(bytes);
  EXPECT_TRUE(
      store_->Apply({{id, raft::EntryType::kNormal, raft::Payload(std::move(bytes))}}, &output)
          .ok());
  unseen_tokens_.insert(unseen_tokens_.end(), output.token_changes.begin(),
                        output.token_changes.end());
  if (!lags_) CatchUp();
  return output.results.at(0);
}

void AuthWorld::Lag() { lags_ = true; }

void AuthWorld::CatchUp() {
  lags_ = false;
  seen_ = store_->View();
  tokens.Apply(std::exchange(unseen_tokens_, {}));
  gate.OnAuthState(seen_->auth());
}

void AuthWorld::Release() {
  holds_ = false;
  for (auto& [command, done] : std::exchange(held_, {})) done(Apply(command));
  for (auto& [answer, done] : std::exchange(held_answers_, {})) done(answer);
}

void AuthWorld::Propose(stelepb::Command* command, Proposer::Done done) {
  if (holds_) return held_.emplace_back(*command, std::move(done)), void();
  done(Apply(*command));
}

void AuthWorld::Linearizable(Reader::Done done) {
  ++linearizable_reads;
  CatchUp();
  done(seen_);
}

void AuthWorld::Ask(std::int64_t lease_id, bool /*renew*/, LeaseClock::Done done) {
  LeaseAnswer answer;
  answer.found = seen_->Lease(lease_id).has_value();
  if (holds_) return held_answers_.emplace_back(answer, std::move(done)), void();
  done(answer);
}

void AuthWorld::List(ListDone done) {
  std::vector<std::int64_t> ids;
  for (const storage::LeaseChange& lease : seen_->Leases()) ids.push_back(lease.id);
  done(std::move(ids));
}

void AuthWorld::Change(stelepb::Command /*change*/, MemberChanger::Done done) {
  done(std::vector<stelepb::MemberRecord>());
}

void AuthWorld::MoveLeader(std::uint64_t /*target*/, absl::AnyInvocable<void(absl::Status)> done) {
  done(absl::OkStatus());
}

void AuthWorld::WhenCompacted(std::int64_t /*revision*/, absl::AnyInvocable<void()> done) {
  done();
}

std::uint64_t AuthWorld::Begin(pb::WatchCreateRequest /*request*/, WatchListener /*listener*/) {
  return 1;
}

void AuthWorld::End(std::uint64_t /*watch*/) {}

}  // namespace stele::server
