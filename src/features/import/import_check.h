// What an import needs of etcd's data and of the disk, and the report of --check-import.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "src/server/flags/options.h"
#include "src/storage/member/disk.h"
#include "src/storage/member/etcd_dir.h"

namespace stele::server {

// kUnimplemented if there are v2 keys, unless the options drop them.
absl::Status CheckV2Keys(const EtcdDir& etcd, const Options& options);

// kResourceExhausted unless the member could take writes after `data_bytes` more have been stored.
absl::Status CheckSpaceForImport(Disk* disk, const Options& options, std::uint64_t data_bytes);

// Whether the member has kubeadm's certificates, or the data directory of kubeadm's static pod.
// `manifest` is the text of that pod, or empty.
bool IsOfKubeadm(const Options& options, const std::string& manifest);

struct ImportReport {
  std::string text;
  bool passed = true;
};

// Changes no file. etcd may be running.
ImportReport CheckImport(Disk* disk, const Options& options,
                         const std::vector<std::string>& flag_warnings);

}  // namespace stele::server
