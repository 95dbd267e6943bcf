// The records about a host: the agent's own, its assignments, and what it reports about them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "src/fleet/model/job.h"
#include "src/fleet/model/network_report.h"

namespace stele::fleet {

// What an agent lets jobs do that amounts to access to the host.
struct Allowances {
  bool privileged = false;  // also added capabilities
  bool host_network = false;
  Strings mounts = {};   // `PATH`, `PATH:ro` or `any`
  Strings volumes = {};  // external volumes and those with a driver, by name, or `any`

  bool operator==(const Allowances&) const = default;
};

// An instance that a host has started or removed since the backup from which the store was
// restored.
struct LaterRun {
  std::string job;
  std::string container = {};  // its Fingerprint; empty if it was removed
  std::string image = {};      // the ID of a pushed one, or the digest if that is known
  absl::Time run_at = absl::InfinitePast();

  bool operator==(const LaterRun&) const = default;
};

// Written by the agent on its lease. A host without this record is down.
struct Host {
  std::string name;  // from the key
  std::string address;
  std::string url = {};  // of the agent's HTTP server
  StringMap labels = {};
  std::string os = "linux";
  std::string arch = {};
  Resources capacity = {};
  Allowances allows = {};
  absl::Time since = absl::UnixEpoch();  // when the agent got its lease
  std::string problem = {};              // why the host cannot start containers
  std::string subnet = {};               // its part of the fleet's network, such as `10.99.3.0/24`
  std::string network_problem = {};      // why it has none
  std::string key_id = {};               // of the key with which it decrypts secrets
  NetworkReport network = {};
  std::string certificate_id = {};  // SHA-256 of its own certificate, if `url` also serves TLS
  std::string dispute = {};         // set while it does not follow this store; `problem` says why
  Strings compose_volumes = {};     // those that Docker Compose has left there
  bool makes_backups = false;
  Strings images = {};             // the IDs of the pushed images that it has whole
  std::string release = {};        // of the agent
  Strings untested = {};           // its programs that are older or newer than those in the tests
  std::string image_problem = {};  // why it has no room for a pushed image
  // While it disputes an older copy of its store: the revision at which it noticed that.
  int64_t restored_at = 0;
  std::vector<LaterRun> later_runs = {};
  // Only release 0.7.0 reads these two, and it gives an agent without them no newer work.
  int64_t reads_format = 1;
  bool runs_releases = false;

  bool operator==(const Host&) const = default;
};

// The reason of the drain with which a host prepares its own reboot.
inline constexpr char kUpdateDrainReason[] = "automatic host update";

// A host with this record gets no new instances, and loses those it has.
struct Drain {
  std::string reason = {};
  bool force = false;  // also stop the instances that fit on no other host

  bool operator==(const Drain&) const = default;
};

// Written by the scheduler: one instance of a job on one host. It holds the whole specification,
// so that an agent reads nothing but its own keys.
struct Assignment {
  std::string host;  // from the key
  std::string id;    // from the key
  std::string job;
  int64_t slot = 1;  // from 1 to the job's count
  int64_t version = 1;
  ContainerSpec container;
  absl::Duration monitor = absl::ZeroDuration();  // ready for this long is stable
  absl::Time ends_at = absl::InfiniteFuture();
  std::string replaces = {};  // the instance that stops when this one is stable
  bool finished = false;      // it exited for good, and holds no resources
  bool stop = false;          // never taken back
  std::string address = {};   // on the fleet's network
  std::string image = {};     // the version's digest, if it has one
  // The volume for each VOLUME of the image. None: the scheduler does not keep track of them.
  std::optional<StringMap> image_volumes = {};
  Strings tried = {};  // the hosts that could not start its predecessors
  absl::Time run_at = absl::InfinitePast();
  Strings filled_volumes = {};  // they have had data, so it must not start if one is missing
  std::optional<Strings> sharers = {};  // see JobVersion
  std::vector<Domain> domains = {};     // those of its job; the agent tests their ports
  std::vector<Domain> routes = {};      // the same, but a change waits until the new ports are open
  int64_t required_port = 0;            // its ServicePort, if its predecessor had that open
  bool is_task = false;  // it runs once, although its restart policy may be the default
  // Until then, an exit with code 0 shows that it is a one-time task.
  absl::Time may_finish_until = absl::InfinitePast();

  bool operator==(const Assignment&) const = default;
};

inline constexpr char kPullingMessage[] = "getting the image";

// Written by the agent on its lease.
struct InstanceStatus {
  enum class State {
    kWaiting,    // cannot start yet; the message says why
    kStarting,   // being created, or running and not ready yet
    kReady,      // running, healthy and registered
    kUnhealthy,  // running, but its check fails
    kBackoff,    // will be started again
    kExited,     // will not be started again
    kStopping,
    kEnded,    // its duration is over
    kStopped,  // the answer to `stop`: the container is gone and will never start
  };

  State state = State::kStarting;
  bool stable = false;   // ready for the monitor period, or exited with code 0
  int64_t failures = 0;  // in a row
  int64_t restarts = 0;
  std::vector<Port> ports = {};  // as published
  std::string message = {};
  std::string image = {};        // `REPOSITORY@DIGEST`, if the image is from a registry
  StringMap image_volumes = {};  // those that it has, or asks for
  bool has_run = false;          // its container has been started
  bool cannot_start = false;     // the last failure was the engine's, not the program's
  bool needs_operator = false;   // waiting is unlikely to help
  // Of the ports that receive traffic, as seen from the host. One that is in neither may still
  // open.
  std::vector<int64_t> open_ports = {};
  std::vector<int64_t> closed_ports = {};
  int64_t crashes = 0;  // since it was first stable; forgotten after ten minutes without one

  bool operator==(const InstanceStatus&) const = default;
};

inline constexpr int64_t kRepeatedCrashes = 2;

// Whether it is not worth waiting for the instance to become ready.
bool IsHopeless(const Assignment& assignment, const InstanceStatus& status);

// Data on a host. The record is written before the data, and only a command removes it.
struct Volume {
  std::string host;  // from the key
  std::string name;  // from the key: the engine's name, or one made from `path`
  std::string project = {};
  std::string source = {};    // its name in the project
  std::string path = {};      // if it is a host path
  std::string target = {};    // if it is for a VOLUME of an image
  Strings users = {};         // the slots that return here, as `OWNER/SLOT`
  bool released = false;      // it holds nothing to this host any more
  bool remove = false;        // the agent is to delete it, and then the record
  std::string problem = {};   // why the agent could not
  bool filled = false;        // a container has run with it
  int64_t generation = 0;     // rises whenever a copy takes the place of others
  std::string origin = {};    // random; the same for copies that continue one history
  std::string content = {};   // names the transfer that brought the data, if one did
  bool pending = false;       // the agent has yet to put `content` in place
  std::string moved_to = {};  // the host of the copy that took its place
  int64_t bytes = 0;
  std::optional<BackupPolicy> backup = {};  // that of `backup_job`
  std::string backup_job = {};
  absl::Time backup_due = absl::InfiniteFuture();  // stays in the past until a backup succeeds
  absl::Time backup_at = absl::InfinitePast();     // of the last one that succeeded
  std::string backup_problem = {};                 // why the last attempt failed
  std::string repository_problem = {};  // what the last backup found, and could not repair
  // The command that brought this copy or released it, such as `an import`, and its time.
  std::string cause = {};
  absl::Time changed_at = absl::InfinitePast();
  int64_t replaced_revision = 0;   // of the store, when its jobs last got other data
  std::string source_digest = {};  // of the project's folder that was imported

  bool operator==(const Volume&) const = default;
};

// An agent raises `count` after each change of its records. It also keeps the count on its disk, so
// it notices when either the store or the disk has gone back in time.
struct Mark {
  std::string id = {};
  int64_t count = 0;
  std::string accepted = {};  // the Host::dispute that an operator has decided for this store
};

// The disk's side of it. The store's count must be from `low` to `high`.
struct SavedMark {
  std::string id = {};
  int64_t low = 0;
  int64_t high = 0;
  Strings held = {};  // volumes that may be changing hands, which only the store can tell

  bool operator==(const SavedMark&) const = default;
};

// What a command asks an agent to do with volumes. It is a ticket on the command's lease.
struct Transfer {
  enum class Action {
    kSend,
    kReceive,
    kExport,
    kImport,
    kBackUp,
    kListBackups,
    kRestore,
    kDump,
    kCopy
  };

  Action action = Action::kSend;
  Strings volumes = {};
  std::string from = {};   // kReceive: the other host
  Strings jobs = {};       // kReceive: their images are pulled first
  Strings snapshots = {};  // kRestore, kDump: one for each volume. kCopy: the source volumes
  bool live = false;       // kExport: nothing is stopped
  bool holds = false;      // kSend: no container may run with the volumes
};

inline Strings FixedPorts(const Assignment& assignment) {
  return FixedPorts(assignment.container, !assignment.address.empty());
}

// An instance's ID is JOB-SLOT-SUFFIX.
std::string JobOfInstance(std::string id);

// The value of an attribute (see Constraint); empty if the host does not have it.
std::string_view AttributeOf(const Host& host, std::string_view attribute);

// The agent flag that `spec` needs and `allows` lacks; empty if there is none.
std::string MissingAllowance(const Allowances& allows, const ContainerSpec& spec);

}  // namespace stele::fleet
