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
#include "src/server/rpc/call.h"
#include "src/server/rpc/guard.h"
#include "src/server/rpc/headers.h"
#include "src/server/rpc/parse_request.h"
#include "src/server/rpc/quota_port.h"

namespace stele::server {

// What requests pass before their handler. Any may be empty. MethodRows::PassGates has the order.
struct RequestGates {
  std::shared_ptr<RequestSampler> sampler = nullptr;  // sees the unary requests
  NoteAudit audit = nullptr;                          // is told how each request ended
  CallGuard* guard = nullptr;
  std::shared_ptr<QuotaPort> quotas = nullptr;
};

class MethodRows final : public MethodTable {
 public:
  const Method* Find(std::string_view path) const override;
  bool HasService(std::string_view service) const override;

  void Add(Method method);
  std::size_t method_count() const override { return rows_.size(); }
  // In the order of their numbers.
  std::vector<const Method*> Rows() const;

  // For the rows that are added later.
  void set_gates(RequestGates gates) { gates_ = std::move(gates); }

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
  template <class Handler>
  struct GatedHandler {
    std::string path;
    const NodeFacts* facts;
    RequestGates gates;
    Handler handler;
  };
  template <class Handler>
  using GatedPtr = std::shared_ptr<const GatedHandler<Handler>>;

  // Ends the call unless the gate's verdict is OK.
  static bool Passes(Call& call, const absl::Status& verdict) {
    if (!verdict.ok()) call.Finish(verdict);
    return verdict.ok();
  }

  // The gates of a request, in their order. docs/architecture.md says what each does.
  template <class Request, class Handler>
  static void PassGates(const GatedPtr<Handler>& row, std::shared_ptr<Call> call,
                        std::string_view bytes) {
    const RequestGates& gates = row->gates;
    if (!Passes(*call, CheckLeaderWish(*call, *row->facts))) return;
    auto request = std::make_unique<Request>();
    if (!Passes(*call, ParseRequest(bytes, request.get()))) return;
    if (gates.sampler != nullptr && gates.sampler->is_on()) {
      call = gates.sampler->Offer(std::move(call), row->path, *request);
    }
    if (gates.audit) call = Audited(std::move(call), row->path, *request, gates.audit);
    if (!Passes(*call, CheckLearner(*call, *request, *row->facts))) return;
    if (!Passes(*call, CheckInService(*request, row->facts->service()))) return;
    PassGuard(row, std::move(call), std::move(request));
  }

  template <class Request, class Handler>
  static void PassGuard(const GatedPtr<Handler>& row, std::shared_ptr<Call>&& call,
                        std::unique_ptr<Request>&& request) {
    const RequestGates& gates = row->gates;
    if (gates.guard == nullptr || gates.guard->open()) {
      const bool is_limited =
          gates.quotas != nullptr && (gates.quotas->has_quotas() || gates.quotas->delays_writes());
      if (!is_limited) return row->handler(std::move(call), std::move(request));
      return PassQuotas(row, std::move(call), std::move(request));
    }
    const Request& asked = *request;
    gates.guard->Check(
        row->path, call, asked,
        [row, call, request = std::move(request)](const absl::Status& verdict) mutable {
          if (Passes(*call, verdict)) PassQuotas(row, std::move(call), std::move(request));
        });
  }

  template <class Request, class Handler>
  static void PassQuotas(const GatedPtr<Handler>& row, std::shared_ptr<Call>&& call,
                         std::unique_ptr<Request>&& request) {
    if (row->gates.quotas == nullptr) return row->handler(std::move(call), std::move(request));
    const Request& asked = *request;
    row->gates.quotas->Admit(
        std::move(call), asked,
        [row, request = std::move(request)](std::shared_ptr<Call> admitted) mutable {
          row->handler(std::move(admitted), std::move(request));
        });
  }

  template <class Request, class Handler>
  void AddRequest(std::string path, MethodKind kind, const NodeFacts* facts, Handler handler) {
    Method row;
    row.path = path;
    row.kind = kind;
    RequestGates gates = gates_;
    if (kind != MethodKind::kUnary) gates.sampler = nullptr;
    row.on_request = [gated = std::make_shared<const GatedHandler<Handler>>(
                          std::move(path), facts, std::move(gates), std::move(handler))](
                         std::shared_ptr<Call> call, std::string_view bytes) {
      PassGates<Request, Handler>(gated, std::move(call), bytes);
    };
    Add(std::move(row));
  }

  RequestGates gates_;
  absl::flat_hash_map<std::string, Method> rows_;
  absl::flat_hash_set<std::string> services_;
  absl::flat_hash_set<std::string> unimplemented_;
};

}  // namespace stele::server
