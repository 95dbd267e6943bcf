// How a client of Maintenance/Snapshot asks for Stele's own format. Without this metadata it gets
// etcd's (docs/internals/backup_format.md).
#pragma once

namespace stele {

inline constexpr char kSnapshotFormatMetadata[] = "stele-snapshot-format";
inline constexpr char kOwnSnapshotFormat[] = "stele";

}  // namespace stele
