// What a member serves on its peer port while it imports etcd's data (proto/etcd_import.proto).
//
// Thread-safe.
#pragma once

#include <cstdint>
#include <mutex>
#include <optional>
#include <set>
#include <string_view>

#include "absl/status/statusor.h"
#include "proto/etcd_import.pb.h"
#include "src/server/rpc/call.h"
#include "src/storage/member/etcd_dir.h"

namespace stele::server {

inline constexpr char kImportMethod[] = "/stelepb.EtcdImport/Ask";

class ImportService final : public MethodTable {
 public:
  // `etcd` outlives this object.
  explicit ImportService(const EtcdDir* etcd);

  const Method* Find(std::string_view path) const override;
  bool HasService(std::string_view service) const override;

  // Makes this member the source. REQUIRES: its own import of `state` is durable.
  void Publish(stelepb::ImportedState state);
  // Whether the member has asked since then.
  bool HasFetched(std::uint64_t member_id) const;

 private:
  absl::StatusOr<stelepb::ImportResponse> Respond(std::string_view bytes);
  void AddEntries(std::uint64_t after, stelepb::ImportResponse* response) const;

  const EtcdDir& etcd_;
  Method method_;
  mutable std::mutex mutex_;  // guards what follows
  std::optional<stelepb::ImportedState> state_;
  std::set<std::uint64_t> fetched_;
};

}  // namespace stele::server
