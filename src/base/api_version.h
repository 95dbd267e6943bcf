// The etcd release that Stele reports. Clients choose their behaviour by it.
#pragma once

namespace stele::server {

inline constexpr char kApiVersion[] = "3.7.1";
inline constexpr char kApiMinorVersion[] = "3.7";
inline constexpr char kClusterVersion[] = "3.7.0";
inline constexpr char kStorageVersion[] = "3.7.0";

}  // namespace stele::server
