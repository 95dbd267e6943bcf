#include "src/storage/etcd/etcd_entry.h"

#include <google/protobuf/io/coded_stream.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "fmt/format.h"
#include "src/storage/deep_message.h"

namespace stele::storage {
namespace {

// etcd writes fields in the order of their numbers, and both kinds of request may begin with an ID.
std::uint32_t FirstFieldAfterId(const std::string& data) {
  constexpr std::uint32_t kIdTag = 1U << 3U;
  google::protobuf::io::CodedInputStream in(reinterpret_cast<const std::uint8_t*>(data.data()),
                                            static_cast<int>(data.size()));
  std::uint32_t tag = in.ReadTag();
  std::uint64_t id = 0;
  if (tag == kIdTag && in.ReadVarint64(&id)) tag = in.ReadTag();
  return tag >> 3U;
}

bool ParseV2(const std::string& bytes, etcdfilespb::V2Request* request) {
  constexpr std::array<std::string_view, 7> kMethods = {"PUT",  "POST", "DELETE", "QGET",
                                                        "SYNC", "GET",  "HEAD"};
  return request->ParseFromString(bytes) && std::ranges::contains(kMethods, request->method());
}

}  // namespace

bool MayChangeV2Store(const etcdfilespb::Entry& entry) {
  using etcdfilespb::Request;
  if (entry.type() != etcdfilespb::Entry::NORMAL) return true;
  if (entry.data().empty()) return false;
  const std::uint32_t field = FirstFieldAfterId(entry.data());
  return field < Request::kRangeFieldNumber || field > Request::kLeaseCheckpointFieldNumber;
}

absl::StatusOr<EtcdEntryData> ParseEtcdEntry(const etcdfilespb::Entry& entry) {
  EtcdEntryData data;
  if (entry.type() == etcdfilespb::Entry::CONF_CHANGE) {
    if (data.conf_change.emplace().ParseFromString(entry.data())) return data;
  } else if (entry.type() == etcdfilespb::Entry::NORMAL) {
    if (entry.data().empty()) return data;
    const bool is_v2 = FirstFieldAfterId(entry.data()) == etcdfilespb::Request::kV2FieldNumber;
    if (is_v2 && ParseV2(entry.data(), &data.v2.emplace())) return data;
    etcdfilespb::Request request;
    if (ParseDeepMessage(entry.data(), kCommandDepthMax, &request)) {
      if (request.has_v2()) {
        if (ParseV2(request.v2(), &data.v2.emplace())) return data;
      } else if (request.operation_case() != etcdfilespb::Request::OPERATION_NOT_SET) {
        return EtcdEntryData{{}, {}, std::move(request)};
      }
    }
  }
  return absl::FailedPreconditionError(
      fmt::format("entry {} of etcd's WAL is of an unknown kind", entry.index()));
}

}  // namespace stele::storage
