// The method table: every method of every service we speak has a row. Rows that no one has filled
// answer Unimplemented with a text that says so; a test compares the rows with the descriptors.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/functional/any_invocable.h"
#include "absl/strings/str_cat.h"
#include "google/protobuf/descriptor.h"
#include "src/server/api/request_sampler.h"
#include "src/server/api/service_gate.h"
#include "src/server/audit/audited_call.h"
#include "src/server/quota/quota_gate.h"
#include "src/server/rpc/call.h"
#include "src/server/rpc/guard.h"
#include "src/server/rpc/headers.h"
#include "src/server/rpc/parse_request.h"

namespace stele::server {

class MethodRows final : public MethodTable {
 public:
  const Method* Find(std::string_view path) const override;
  bool HasService(std::string_view service) const override;

  void Add(Method method);
  std::size_t method_count() const override { return rows_.size(); }
  // In the order of their numbers.
  std::vector<const Method*> Rows() const;

  // Whom requests of rows added later have to pass; none: all are served.
  void set_guard(CallGuard* guard) { guard_ = guard; }

  // Who is told how requests of rows added later ended; empty: nobody.
  void set_audit(NoteAudit audit) { audit_ = std::move(audit); }

  // What samples the unary requests of rows added later; may be null.
  void set_sampler(std::shared_ptr<RequestSampler> sampler) { sampler_ = std::move(sampler); }

  // What limits the requests of rows added later; may be null.
  void set_quotas(std::shared_ptr<QuotaGate> quotas) { quotas_ = std::move(quotas); }

  // A unary method with parsed messages. `handler(call, request)` owns both; it answers with
  // call->Reply or call->Finish.
  template <class Request, class Handler>
  void AddUnary(std::string path, const NodeFacts* facts, Handler handler) {
    AddRequest<Request>(std::move(path), MethodKind::kUnary, facts, std::move(handler));
  }

  // The same for a method that answers with a stream: call->Write, and Finish or Reply at its end.
  template <class Request, class Handler>
  void AddServerStream(std::string path, const NodeFacts* facts, Handler handler) {
    AddRequest<Request>(std::move(path), MethodKind::kServerStream, facts, std::move(handler));
  }

  // Gives every method of this service that has no row yet one that answers Unimplemented.
  void FillUnimplemented(const google::protobuf::ServiceDescriptor& service);

  // Paths answered with Unimplemented, sorted; docs/compatibility.md lists them.
  std::vector<std::string> UnimplementedPaths() const;

  // A client that asks for `hasleader` is refused while there is no leader.
  static absl::Status CheckLeaderWish(const Call& call, const NodeFacts& facts);
  // A learner serves serializable reads, its status, its health and backups, and no other streams.
  static absl::Status CheckLearner(const Call& call, const google::protobuf::Message& request,
                                   const NodeFacts& facts);
  static absl::Status CheckLearnerStream(const Call& call, const NodeFacts& facts);

 private:
  template <class Request, class Handler>
  static void ServeInTurn(QuotaGate* quotas, const std::shared_ptr<const Handler>& handler,
                          std::shared_ptr<Call> call, std::unique_ptr<Request> request) {
    if (quotas == nullptr) return (*handler)(std::move(call), std::move(request));
    const Request& asked = *request;
    quotas->Admit(std::move(call), asked,
                  [handler, request = std::move(request)](std::shared_ptr<Call> admitted) mutable {
                    (*handler)(std::move(admitted), std::move(request));
                  });
  }

  template <class Request, class Handler>
  void AddRequest(std::string path, MethodKind kind, const NodeFacts* facts, Handler handler) {
    Method row;
    row.path = path;
    row.kind = kind;
    row.on_request = [path = std::move(path), facts, guard = guard_, audit = audit_,
                      quotas = quotas_, sampler = kind == MethodKind::kUnary ? sampler_ : nullptr,
                      handler = std::make_shared<const Handler>(std::move(handler))](
                         std::shared_ptr<Call> call, std::string_view bytes) {
      if (absl::Status refused = CheckLeaderWish(*call, *facts); !refused.ok()) {
        return call->Finish(refused);
      }
      auto request = std::make_unique<Request>();
      if (absl::Status fault = ParseRequest(bytes, request.get()); !fault.ok()) {
        return call->Finish(fault);
      }
      if (sampler != nullptr && sampler->is_on()) {
        call = sampler->Offer(std::move(call), path, *request);
      }
      if (audit) call = Audited(std::move(call), path, *request, audit);
      if (absl::Status refused = CheckLearner(*call, *request, *facts); !refused.ok()) {
        return call->Finish(refused);
      }
      if (absl::Status refused = CheckInService(*request, facts->service()); !refused.ok()) {
        return call->Finish(refused);
      }
      if (guard == nullptr || guard->open()) {
        const bool is_limited =
            quotas != nullptr && (quotas->has_quotas() || quotas->delays_writes());
        if (!is_limited) return (*handler)(std::move(call), std::move(request));
        return ServeInTurn(quotas.get(), handler, std::move(call), std::move(request));
      }
      const Request& asked = *request;
      guard->Check(path, call, asked,
                   [handler, quotas, call,
                    request = std::move(request)](const absl::Status& refused) mutable {
                     if (!refused.ok()) return call->Finish(refused);
                     ServeInTurn(quotas.get(), handler, std::move(call), std::move(request));
                   });
    };
    Add(std::move(row));
  }

  CallGuard* guard_ = nullptr;
  NoteAudit audit_;
  std::shared_ptr<QuotaGate> quotas_;
  std::shared_ptr<RequestSampler> sampler_;
  absl::flat_hash_map<std::string, Method> rows_;
  absl::flat_hash_set<std::string> services_;
  absl::flat_hash_set<std::string> unimplemented_;
};

}  // namespace stele::server
