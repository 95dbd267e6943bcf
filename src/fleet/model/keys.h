// Where the records are. Names never contain a slash.
#pragma once

#include <string>

#include "src/command/fleet_root.h"

namespace stele::fleet {

inline constexpr char kJobsPrefix[] = "/stele/fleet/jobs/";
inline constexpr char kHostsPrefix[] = "/stele/fleet/hosts/";
inline constexpr char kStatusPrefix[] = "/stele/fleet/status/";
inline constexpr char kDrainsPrefix[] = "/stele/fleet/drains/";
inline constexpr char kLogTicketsPrefix[] = "/stele/fleet/log-tickets/";
inline constexpr char kExecTicketsPrefix[] = "/stele/fleet/exec-tickets/";
// Held, on its lease, by the agent that schedules.
inline constexpr char kLeaderKey[] = "/stele/fleet/scheduler/leader";
// Every transaction of the scheduler compares this key's version and raises it.
inline constexpr char kSequenceKey[] = "/stele/fleet/scheduler/sequence";

inline std::string JobKey(const std::string& job) { return kJobsPrefix + job; }
inline std::string DrainKey(const std::string& host) { return kDrainsPrefix + host; }

// A host's record and its assignments share a prefix, so one watch shows them in order.
inline std::string HostPrefix(const std::string& host) { return kHostsPrefix + host + "/"; }
inline std::string HostKey(const std::string& host) { return HostPrefix(host) + "agent"; }
// Every report of an agent compares this key's revision and writes it.
inline std::string ReportKey(const std::string& host) { return HostPrefix(host) + "report"; }
inline std::string AssignmentKey(const std::string& host, const std::string& id) {
  return HostPrefix(host) + "instances/" + id;
}

inline std::string VolumeKey(const std::string& host, const std::string& name) {
  return HostPrefix(host) + "volumes/" + name;
}

inline std::string MarkKey(const std::string& host) { return HostPrefix(host) + "mark"; }
// `id` is the SHA-256 of the ticket's secret.
inline std::string TransferKey(const std::string& host, const std::string& id) {
  return HostPrefix(host) + "transfers/" + id;
}
// Held, on a lease, by the agent that writes to the backup repository.
inline constexpr char kBackupLockKey[] = "/stele/fleet/backup-lock";

// The permission to write here amounts to the permission to write all jobs.
inline constexpr char kReleasesPrefix[] = "/stele/fleet/releases/";

inline std::string ReleaseKey(const std::string& project) {
  return kReleasesPrefix + project + "/head";
}
// `id` is `JOB/HASH`.
inline std::string SavedJobKey(const std::string& project, const std::string& id) {
  return kReleasesPrefix + project + "/" + id;
}

// The permission to write here is the permission to push images.
inline constexpr char kImagesPrefix[] = "/stele/fleet/images/";
// Unlike other names, that of an image may contain slashes.
inline constexpr char kImageNamesPrefix[] = "/stele/fleet/images/names/";
inline constexpr char kImageTicketsPrefix[] = "/stele/fleet/images/tickets/";

inline std::string ImageNameKey(const std::string& name) { return kImageNamesPrefix + name; }

// Every agent follows this prefix.
inline constexpr char kNetworkPrefix[] = "/stele/fleet/network/";
inline constexpr char kNetworkJobsPrefix[] = "/stele/fleet/network/jobs/";
inline constexpr char kEndpointsPrefix[] = "/stele/fleet/network/instances/";
// A write of this key asks all agents to test the network now.
inline constexpr char kNetworkTestKey[] = "/stele/fleet/network/test";

inline std::string NetworkJobKey(const std::string& job) { return kNetworkJobsPrefix + job; }
inline std::string EndpointKey(const std::string& id) { return kEndpointsPrefix + id; }

inline std::string StatusKey(const std::string& host, const std::string& id) {
  return kStatusPrefix + host + "/" + id;
}

}  // namespace stele::fleet
