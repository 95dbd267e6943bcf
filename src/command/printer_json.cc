// One JSON object (or list) a line. Names and shapes are those of etcd's command line, irregular as
// they are, because scripts read them.
#include "absl/strings/str_cat.h"
#include "src/command/go_text.h"
#include "src/command/json_message.h"
#include "src/command/printer.h"

namespace stele::cli {
namespace {

std::string Line(const Json& json) { return Serialize(json) + "\n"; }

// An answer about members with their ids as `stele member remove` takes them.
Json WithHexIds(Json json) {
  const auto change = [](Json& object, const char* name) {
    if (object.contains(name)) object[name] = absl::StrCat(absl::Hex(object[name].get<uint64_t>()));
  };
  change(json["header"], "cluster_id");
  change(json["header"], "member_id");
  if (json.contains("member")) change(json["member"], "ID");
  for (Json& member : json["members"]) change(member, "ID");
  return json;
}

class JsonPrinter : public Printer {
 public:
  explicit JsonPrinter(const PrinterOptions& options)
      : hex_(options.hex), release_(options.release) {}

  std::string Range(const etcdserverpb::RangeResponse& response) const override {
    return Line(ToJson(response));
  }
  std::string Put(const etcdserverpb::PutResponse& response) const override {
    return Line(ToJson(response));
  }
  std::string Delete(const etcdserverpb::DeleteRangeResponse& response) const override {
    return Line(ToJson(response));
  }
  std::string Txn(const etcdserverpb::TxnResponse& response) const override {
    return Line(ToJson(response));
  }

  std::string Watch(const etcdserverpb::WatchResponse& response) const override {
    Json events = Json::array();
    for (const auto& event : response.events()) events.push_back(ToJson(event));
    return Line({{"Header", ToJson(response.header())},
                 {"Events", std::move(events)},
                 {"CompactRevision", response.compact_revision()},
                 {"Canceled", response.canceled()},
                 {"Created", response.created()}});
  }

  std::string LeaseGrant(const etcdserverpb::LeaseGrantResponse& response) const override {
    Json json = ToJson(response.header());
    json["ID"] = response.id();
    json["TTL"] = response.ttl();
    json["Error"] = response.error();
    return Line(json);
  }

  std::string LeaseRevoke(int64_t /*id*/,
                          const etcdserverpb::LeaseRevokeResponse& response) const override {
    return Line(ToJson(response));
  }

  std::string LeaseTimeToLive(const etcdserverpb::LeaseTimeToLiveResponse& response,
                              bool /*keys*/) const override {
    Json json = ToJson(response.header());
    json["id"] = response.id();
    json["ttl"] = response.ttl();
    json["granted-ttl"] = response.grantedttl();
    json["keys"] = nullptr;
    for (const auto& key : response.keys()) json["keys"].push_back(Base64(key));
    return Line(json);
  }

  std::string LeaseList(const etcdserverpb::LeaseLeasesResponse& response) const override {
    Json json = ToJson(response.header());
    json["leases"] = Json::array();
    for (const auto& lease : response.leases()) json["leases"].push_back({{"id", lease.id()}});
    return Line(json);
  }

  std::string LeaseKeepAlive(const etcdserverpb::LeaseKeepAliveResponse& response) const override {
    Json json = ToJson(response.header());
    json["ID"] = response.id();
    json["TTL"] = response.ttl();
    return Line(json);
  }

  std::string MemberList(const etcdserverpb::MemberListResponse& response) const override {
    return Done(response, "");
  }

  std::string Done(const google::protobuf::Message& response,
                   const std::string& /*sentence*/) const override {
    Json json = ToJson(response);
    return Line(hex_ && json.contains("members") ? WithHexIds(std::move(json)) : json);
  }

  std::string Status(const std::vector<EndpointStatus>& statuses) const override {
    Json list = Json::array();
    for (const auto& [endpoint, status] : statuses) {
      list.push_back({{"Endpoint", endpoint}, {"Status", ToJson(status)}});
    }
    return Line(list);
  }

  std::string Health(const std::vector<EndpointHealth>& healths) const override {
    Json list = Json::array();
    for (const EndpointHealth& health : healths) {
      Json json = {{"endpoint", health.endpoint},
                   {"health", health.healthy},
                   {"took", DurationText(health.took)}};
      if (!health.error.empty()) json["error"] = health.error;
      list.push_back(std::move(json));
    }
    return Line(list);
  }

  std::string Hashes(const std::vector<EndpointHash>& hashes) const override {
    Json list = Json::array();
    for (const auto& [endpoint, hash] : hashes) {
      list.push_back({{"Endpoint", endpoint}, {"HashKV", ToJson(hash)}});
    }
    return Line(list);
  }

  std::string Alarms(const etcdserverpb::AlarmResponse& response) const override {
    return Line(ToJson(response));
  }

  std::string Snapshot(const SnapshotStatus& status) const override {
    nlohmann::ordered_json fields = {{"hash", status.hash},
                                     {"revision", status.revision},
                                     {"totalKey", status.keys},
                                     {"totalSize", status.bytes}};
    if (release_ >= OutputRelease::k36) fields["version"] = status.storage_version;
    return Line(fields);
  }

 private:
  const bool hex_;
  const OutputRelease release_;
};

}  // namespace

std::unique_ptr<Printer> MakeJsonPrinter(const PrinterOptions& options) {
  return std::make_unique<JsonPrinter>(options);
}

}  // namespace stele::cli
