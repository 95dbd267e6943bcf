// What tools/dev/tidy.py precompiles for clang-tidy.
#define GTEST_HAS_PTHREAD 1
#define SPDLOG_COMPILED_LIB 1
#define SPDLOG_FMT_EXTERNAL 1

#include <absl/container/btree_map.h>
#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>
#include <absl/functional/any_invocable.h>
#include <absl/status/statusor.h>
#include <absl/strings/str_cat.h>
#include <absl/strings/str_format.h>
#include <absl/strings/str_join.h>
#include <absl/strings/str_split.h>
#include <absl/time/time.h>
#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <proto/archive.pb.h>
#include <proto/backup.pb.h>
#include <proto/boot.pb.h>
#include <proto/cluster.pb.h>
#include <proto/command.pb.h>
#include <proto/election.pb.h>
#include <proto/etcd_import.pb.h>
#include <proto/follow.pb.h>
#include <proto/lock.pb.h>
#include <proto/peer.pb.h>
#include <proto/rpc.pb.h>
#include <proto/stele.pb.h>
#include <spdlog/spdlog.h>

#include <condition_variable>
#include <deque>
#include <filesystem>
#include <fstream>
#include <future>
#include <nlohmann/json.hpp>
#include <random>
#include <ranges>
#include <span>
#include <thread>
#include <variant>

// Otherwise each file that logs would instantiate these templates again.
inline void InstantiateFormatting() { spdlog::warn("{}", fmt::format("{}", 0)); }
