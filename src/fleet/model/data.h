// The data that an instance keeps on its host, and its names. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "src/fleet/model/host.h"

namespace stele::fleet {

// The source of a volume that has no name. Each slot gets its own, as for a VOLUME of an image.
inline constexpr char kAnonymous[] = ".";

struct DataUse {
  Volume volume;  // without a host and users
  bool shared = false;
};

// `JOB`, or `PROJECT.SERVICE`, which stays the same if the job gets another name.
std::string OwnerOf(const std::string& job, const ContainerSpec& spec);

bool IsAnonymous(const Mount& mount);
// The engine's name of a named volume, or the name of the one that stands in for a path.
std::string VolumeNameOf(const std::string& job, const Mount& mount);
std::string ProjectVolumeName(const std::string& project, const std::string& source);
std::string StandInName(const std::string& project, const std::string& relative_path);
std::string ImageVolumeName(const std::string& job, const ContainerSpec& spec, int64_t slot,
                            const std::string& target);

// The named volumes and host paths that tie an instance to a host. Network storage does not, nor do
// sockets and devices.
std::vector<DataUse> DataOf(const std::string& job, const ContainerSpec& spec);

// The files that are mounted at `target`; null if there are none.
const FileSet* FilesAt(const ContainerSpec& spec, const std::string& target);

std::string Sha256Hex(const std::string& text);
// Its first eight hexadecimal digits.
std::string ShortHash(const std::string& text);

}  // namespace stele::fleet
