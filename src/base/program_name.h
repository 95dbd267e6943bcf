// What the programs do differently when they are started through a link named etcd, etcdctl or
// etcdutl. docs/compatibility.md has the same table.
#pragma once

#include <string_view>

namespace stele::server {

struct NameBehavior {
  // `--version` and `version` start with the name and version of etcd's program.
  bool reports_etcd_version = false;
  int removed_exit_code = 0;
  // Follows the member's name in the default data directory.
  std::string_view data_dir_suffix;
  // If false, --force-new-cluster acts again only after a start without it.
  bool force_new_cluster_at_every_start = false;
  // The default of --import-etcd-data.
  bool import_etcd_data = false;
};

inline constexpr NameBehavior kUnderOwnName = {.reports_etcd_version = false,
                                               .removed_exit_code = 3,
                                               .data_dir_suffix = ".stele",
                                               .force_new_cluster_at_every_start = false,
                                               .import_etcd_data = false};
inline constexpr NameBehavior kUnderEtcdName = {.reports_etcd_version = true,
                                                .removed_exit_code = 0,
                                                .data_dir_suffix = ".etcd",
                                                .force_new_cluster_at_every_start = true,
                                                .import_etcd_data = true};

// The last component of `argv0`.
constexpr std::string_view ProgramNameOf(std::string_view argv0) {
  return argv0.substr(argv0.rfind('/') + 1);
}

constexpr const NameBehavior& BehaviorOf(std::string_view argv0) {
  const std::string_view name = ProgramNameOf(argv0);
  const bool is_etcds = name == "etcd" || name == "etcdctl" || name == "etcdutl";
  return is_etcds ? kUnderEtcdName : kUnderOwnName;
}

}  // namespace stele::server
