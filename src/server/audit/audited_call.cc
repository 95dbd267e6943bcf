#include "src/server/audit/audited_call.h"

#include <array>
#include <atomic>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_format.h"
#include "google/protobuf/descriptor.h"
#include "nlohmann/json.hpp"
#include "proto/command.pb.h"
#include "proto/rpc.pb.h"
#include "src/base/monotonic_time.h"
#include "src/server/auth/method_access.h"
#include "src/server/rpc/forwarding_call.h"

namespace stele::server {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;
using nlohmann::ordered_json;

// Fields that may be told, of the requests that touch no keys. A field that is not here is not.
constexpr auto kToldFields = std::to_array<std::string_view>(
    {"name", "user", "role", "perm", "permType", "key", "range_end", "revision", "ID", "memberID",
     "targetID", "TTL", "peerURLs", "isLearner", "action", "alarm", "lease"});

bool IsTold(std::string_view field) {
  for (const std::string_view told : kToldFields) {
    if (told == field) return true;
  }
  return false;
}

// Keys are any bytes: as in C, and so always ASCII.
std::string Escaped(std::string_view bytes) {
  return absl::CHexEscape(absl::string_view(bytes.data(), bytes.size()));
}

ordered_json Told(const Message& message);

ordered_json ToldValue(const Message& message, const FieldDescriptor& field) {
  const google::protobuf::Reflection& at = *message.GetReflection();
  if (field.is_repeated()) {
    ordered_json values = ordered_json::array();
    if (field.cpp_type() != FieldDescriptor::CPPTYPE_STRING) return values;
    for (int i = 0; i < at.FieldSize(message, &field); ++i) {
      values.push_back(Escaped(at.GetRepeatedString(message, &field, i)));
    }
    return values;
  }
  switch (field.cpp_type()) {
    case FieldDescriptor::CPPTYPE_STRING:
      return Escaped(at.GetString(message, &field));
    case FieldDescriptor::CPPTYPE_INT64:
      return at.GetInt64(message, &field);
    case FieldDescriptor::CPPTYPE_UINT64:
      return at.GetUInt64(message, &field);
    case FieldDescriptor::CPPTYPE_BOOL:
      return at.GetBool(message, &field);
    case FieldDescriptor::CPPTYPE_ENUM:
      return at.GetEnum(message, &field)->name();
    case FieldDescriptor::CPPTYPE_MESSAGE:
      return Told(at.GetMessage(message, &field));
    default:
      return nullptr;
  }
}

ordered_json Told(const Message& message) {
  std::vector<const FieldDescriptor*> set;
  message.GetReflection()->ListFields(message, &set);
  ordered_json told = ordered_json::object();
  for (const FieldDescriptor* field : set) {
    if (IsTold(field->name())) told[field->name()] = ToldValue(message, *field);
  }
  return told;
}

ordered_json KeysOf(const storage::RequestNeeds& needs) {
  ordered_json keys = ordered_json::array();
  for (const storage::KeyNeed& need : needs.keys) {
    ordered_json each = {{"access", need.access == storage::KeyAccess::kRead ? "read" : "write"},
                         {"key", Escaped(need.key)}};
    if (!need.range_end.empty()) each["range_end"] = Escaped(need.range_end);
    keys.push_back(std::move(each));
  }
  return keys;
}

// All responses begin with the same header, or have none.
std::int64_t RevisionOf(std::string_view response) {
  etcdserverpb::DefragmentResponse only_header;
  return only_header.ParseFromArray(response.data(), static_cast<int>(response.size()))
             ? only_header.header().revision()
             : 0;
}

// What is known of a request when it comes.
ordered_json LineOf(const Call& call, const std::string& path, const Message& request) {
  ordered_json line;
  line["ts"] = absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", absl::Now(), absl::UTCTimeZone());
  line["method"] = path;
  line["peer"] = call.peer();
  const MethodRow* const row = FindMethodRow(path);
  if (row != nullptr && row->add_needs != nullptr) {
    storage::RequestNeeds needs;
    row->add_needs(request, &needs);
    line["keys"] = KeysOf(needs);
  }
  if (row == nullptr || row->add_needs == nullptr) line["request"] = Told(request);
  return line;
}

void AddOutcome(const Call& call, const absl::Status& status, std::int64_t revision,
                ordered_json* line) {
  if (const Call::CallerPtr who = call.caller(); who != nullptr) {
    (*line)["user"] = Escaped(who->user());
  }
  if (const std::string name = call.certificate_name(); !name.empty()) {
    (*line)["certificate"] = Escaped(name);
  }
  (*line)["outcome"] = absl::StatusCodeToString(status.code());
  if (!status.ok()) (*line)["error"] = Escaped(std::string(status.message()));
  if (revision != 0) (*line)["revision"] = revision;
}

class AuditedCall final : public ForwardingCall {
 public:
  AuditedCall(std::shared_ptr<Call> call, ordered_json line, NoteAudit note)
      : ForwardingCall(std::move(call)),
        note_(std::move(note)),
        began_(MonotonicNow()),
        line_(std::move(line)) {}
  ~AuditedCall() override { NoteOnce(absl::CancelledError(), 0); }
  AuditedCall(const AuditedCall&) = delete;
  AuditedCall& operator=(const AuditedCall&) = delete;

 private:
  void OnEnd(const absl::Status& status, std::string_view response) override {
    NoteOnce(ended() ? absl::CancelledError() : status, RevisionOf(response));
  }

  void NoteOnce(const absl::Status& status, std::int64_t revision) {
    if (noted_.exchange(true)) return;
    AddOutcome(*this, status, revision, &line_);
    line_["took_ms"] = absl::ToInt64Milliseconds(MonotonicNow() - began_);
    note_(line_.dump());
  }

  const NoteAudit note_;
  const absl::Time began_;
  ordered_json line_;
  std::atomic<bool> noted_{false};
};

}  // namespace

std::shared_ptr<Call> Audited(std::shared_ptr<Call> call, const std::string& path,
                              const Message& request, const NoteAudit& note) {
  ordered_json line = LineOf(*call, path, request);
  return std::make_shared<AuditedCall>(std::move(call), std::move(line), note);
}

void NoteRequest(const Call& call, const std::string& path, const Message& request,
                 const absl::Status& outcome, std::int64_t revision, const NoteAudit& note) {
  ordered_json line = LineOf(call, path, request);
  AddOutcome(call, outcome, revision, &line);
  note(line.dump());
}

}  // namespace stele::server
