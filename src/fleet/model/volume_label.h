// Whose a volume is, and who may use it at the same time. Pure.
//
// A label is the part of a volume's record that its host keeps beside the data.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "src/fleet/model/host.h"

namespace stele::fleet {

// Between the name of a volume and a hash, in the name of the one that keeps its former data.
inline constexpr char kReplacedInfix[] = "-replaced-";

// What a host has of one volume.
struct LocalVolume {
  std::optional<Volume> label = {};
  bool is_of_compose = false;
};
using LocalVolumes = std::map<std::string, LocalVolume>;  // by name

Volume LabelFrom(const Volume& record);
// The volumes and host paths that the instance mounts, as they are labelled if they are new.
std::vector<Volume> LabelsFor(const Assignment& assignment);

// What the record should be, given the label. `is_continuous`: the store remembers everything that
// the host has acted on, so that a difference is a later decision and not an earlier one.
Volume Reconciled(Volume record, const Volume& label, bool is_continuous);

// Whether it holds its jobs to its host.
bool IsActive(const Volume& copy);
// Whether it is another project's. External volumes and those with `name:` are for all projects.
bool IsForeign(const Volume& copy, const std::string& project);
// Whether an agent has chosen the name.
bool IsOwnVolume(const std::string& name);
// Whether it is a result of StandInName.
bool IsStandIn(const std::string& name);

bool Mounts(const std::string& job, const ContainerSpec& spec, const Volume& volume);
// The names of the volumes and host paths that `spec` mounts for writing.
Strings WrittenVolumes(const std::string& job, const ContainerSpec& spec);
// A volume that both would write although no Compose file has them share it; or else empty.
std::string ContestedVolume(const Assignment& first, const Assignment& second);

}  // namespace stele::fleet
