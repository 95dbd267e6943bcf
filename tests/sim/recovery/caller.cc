#include "tests/sim/recovery/caller.h"

#include "absl/strings/str_cat.h"

namespace stele::sim {

void Caller::Pending::OnEnd(const absl::Status& status) {
  order_ = ++caller_.ends_;
  end_.Set(status);
}

absl::Status Caller::Pending::Await(google::protobuf::Message* response) {
  absl::Status status = end_.WaitFor(absl::Hours(1)).value();
  const Dependencies& deps = caller_.deps_;
  ++(*deps.tally)["calls that end with " + absl::StatusCodeToString(status.code())];
  if (status.ok() && response != nullptr) response->ParseFromString(response_);
  if (!status.ok() && deps.random->Chance(0.5)) caller_.ChooseMember();
  if (absl::IsUnavailable(status)) deps.host->Sleep(absl::Milliseconds(100));
  return status;
}

void Caller::Connect() {
  const std::vector<Machine*>& machines = deps_.site->machines();
  wires_.resize(machines.size());
  const std::size_t chosen = deps_.random->Below(machines.size());
  std::shared_ptr<Wire>& wire = wires_[chosen];
  if (wire == nullptr || wire->is_closed()) {
    wire = deps_.site->switchboard().Dial({kClientMachine, deps_.scheduler},
                                          ClientUrlOf(machines[chosen]->number()));
    if (wire != nullptr) wire->set_lost([lost = wire.get()] { lost->Close(); });
  }
  wire_ = wire;
  ++connections_;
}

std::shared_ptr<Caller::Pending> Caller::Begin(const std::string& path,
                                               const google::protobuf::Message& request,
                                               Micros timeout) {
  RandomStream& random = *deps_.random;
  auto pending = std::make_shared<Pending>(this);
  if (wire_ == nullptr || wire_->is_closed()) Connect();
  if (wire_ == nullptr) {
    pending->OnEnd(absl::UnavailableError("connection refused"));
    return pending;
  }
  if (timeout == 0) timeout = random.Between(1, random.Pick({30, 300, 900, 3000})) * kMillisecond;
  if (deps_.site->prints()) {
    deps_.site->Trace("client", absl::StrCat(path, " ", request.ShortDebugString(), " at m",
                                             wire_->server().machine, " for ", timeout, " us"));
  }
  const auto stream = wire_->Open(path, {}, absl::Microseconds(timeout), pending.get());
  if (stream->Write(request.SerializeAsString())) stream->HalfClose();
  if (random.Chance(0.9)) return pending;
  const auto delay = static_cast<Micros>(random.LogUniform(100, kSecond));
  deps_.scheduler->After(delay, [pending, stream, wire = wire_, breaks = random.Chance(0.5)] {
    if (pending->order_ != 0) return;
    if (breaks) return wire->Break(100 * kMillisecond);
    stream->Cancel();
    pending->OnEnd(absl::CancelledError());
  });
  return pending;
}

}  // namespace stele::sim
