// Decides the state of a service's instance from its keys. Pure. Every command, the console and the
// metrics use this, and docs/formats.md describes the keys.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "src/base/text/json_fields.h"
#include "src/command/discovery/service_record.h"
#include "src/command/records/store.h"

namespace stele::service {

enum class State : std::uint8_t { kStarting, kReady, kFailing, kDrained, kStopped, kExpired };

inline Strings NamesOf(State /*state*/) {
  return {"starting", "ready", "failing", "drained", "stopped", "expired"};
}
inline std::string NameOf(State state) { return text::ToJson(state); }

// What the store's history knows of a change.
struct Stamp {
  std::optional<absl::Time> time = {};
  std::string user = {};
};

// The last deletion of an instance's record, report or expectation.
struct End {
  enum class Cause : std::uint8_t { kDeleted, kRevoked, kExpired };

  Cause cause = Cause::kDeleted;
  Stamp stamp = {};
  std::int64_t revision = 0;
  std::string value = {};  // that was deleted
  bool is_of_report = false;
};

// The value of an instance's or a host's drain.
struct Drain {
  std::string note = {};
  std::optional<absl::Time> since = {};
  std::string machine = {};  // that the instance ran on
  std::string of_host = {};  // HOST or HOST/SERVICE, if the command has named a host
  std::string record = {};   // the instance's record
  bool restores =
      false;  // release 0.7.0 has drained a record without a lease; this is its only copy
};

std::string EncodeDrain(const Drain& drain);
// Any value is a drain. One that is not such an object is its note.
Drain DecodeDrain(const std::string& value);

struct InstanceKeys {
  std::optional<Entry> record = {};
  std::optional<Entry> report = {};
  std::optional<Entry> drain = {};
  std::optional<Entry> expected = {};
  Stamp record_stamp = {};
  Stamp drain_stamp = {};  // of its write, or without a drain of its end
  std::optional<End> end = {};
};

// The keys of one domain's instances at one revision.
struct ServiceKeys {
  std::string domain;
  std::map<std::string, InstanceKeys> instances = {};  // by the key of the record
  std::map<std::string, Drain> host_drains = {};       // by host
  bool has_host_drains = true;                         // false if the user may not read them

  // The key of the record that `key` is, or that it is about; empty if there is none.
  std::string RecordKeyOf(const std::string& key) const;
  // Takes any of the keys. Without a value, it removes it.
  void Set(const Entry& entry);
  // Keeps the later of two ends.
  void NoteEnd(const std::string& key, End end);
};

struct InstanceStatus {
  std::string key;       // of the record
  ServiceRecord record;  // what it is while the instance is ready
  State state = State::kStarting;
  std::string reason = {};  // printable
  std::optional<absl::Time> since = {};
  std::string machine = {};      // in lower case; empty if it is unknown
  std::string drain_scope = {};  // the `of_host` of the drain that keeps it out
  // Its program keeps it out of rotation while it is drained, as `stele service register` does.
  bool follows_drains = false;
  bool is_running = true;
  // False if somebody has ended it on purpose, so that its service does not miss it.
  bool is_expected = true;

  // Programs also follow the drain of their address, which release 0.7.0 wrote.
  bool IsOnHost(const std::string& host) const;
};

// An instance is ready exactly if it has a valid record, because that is what clients see. None if
// nothing valid is known of it. Adds a message to `problems` for a malformed key.
std::optional<InstanceStatus> JudgeInstance(const ServiceKeys& keys, const std::string& record_key,
                                            Strings& problems);

// All of them, in the order of their names.
std::vector<InstanceStatus> JudgeInstances(const ServiceKeys& keys, Strings& problems);

// Those that a name such as `web`, `i1.web` or `canary.web` means, and that have all the tags.
std::vector<InstanceStatus> Select(const std::vector<InstanceStatus>& instances,
                                   const Strings& path, const Strings& tags = {});

struct ServiceSummary {
  std::map<State, std::int64_t> counts = {};
  bool is_down = false;  // it has instances that should serve, and none is ready

  // Such as "2 failing, 1 drained".
  std::string Text() const;
};

std::map<std::string, ServiceSummary> Summarize(const std::vector<InstanceStatus>& instances);

}  // namespace stele::service
