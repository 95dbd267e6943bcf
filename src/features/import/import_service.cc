#include "src/features/import/import_service.h"

#include <memory>
#include <utility>

#include "fmt/format.h"

namespace stele::server {
namespace {

// A member that lacks more gets a snapshot instead.
constexpr std::size_t kImportEntryBytesMax = std::size_t{32} << 20U;

}  // namespace

ImportService::ImportService(const EtcdDir* etcd) : etcd_(*etcd) {
  method_.path = kImportMethod;
  method_.on_request = [this](const std::shared_ptr<Call>& call, std::string_view bytes) {
    const absl::StatusOr<stelepb::ImportResponse> response = Respond(bytes);
    if (!response.ok()) return call->Finish(response.status());
    call->Reply(response->SerializeAsString());
  };
}

const Method* ImportService::Find(std::string_view path) const {
  return path == method_.path ? &method_ : nullptr;
}

bool ImportService::HasService(std::string_view service) const {
  return service == "stelepb.EtcdImport";
}

void ImportService::Publish(stelepb::ImportedState state) {
  const std::lock_guard lock(mutex_);
  state_ = std::move(state);
}

bool ImportService::HasFetched(std::uint64_t member_id) const {
  const std::lock_guard lock(mutex_);
  return fetched_.contains(member_id);
}

absl::StatusOr<stelepb::ImportResponse> ImportService::Respond(std::string_view bytes) {
  stelepb::ImportRequest request;
  if (!request.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())) ||
      request.cluster_id() != etcd_.log.cluster_id()) {
    return absl::FailedPreconditionError("it has the data of another etcd cluster");
  }
  stelepb::ImportResponse response;
  *response.mutable_log() = etcd_.log;
  const std::lock_guard lock(mutex_);
  if (!state_) return response;
  *response.mutable_state() = *state_;
  AddEntries(request.applied_index(), &response);
  fetched_.insert(request.member_id());
  return response;
}

// Blocks the port's event loop, which has no other work during the import.
void ImportService::AddEntries(std::uint64_t after, stelepb::ImportResponse* response) const {
  if (after < etcd_.wal.first_index() - 1) return;
  std::size_t bytes = 0;
  for (std::uint64_t index = after; index++ < etcd_.log.last_index();) {
    absl::StatusOr<etcdfilespb::Entry> entry = etcd_.wal.Read(index);
    if (entry.ok()) bytes += entry->ByteSizeLong();
    if (!entry.ok() || bytes > kImportEntryBytesMax) return response->clear_entries();
    *response->add_entries() = *std::move(entry);
  }
}

}  // namespace stele::server
