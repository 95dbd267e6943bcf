#include "src/fleet/model/databases.h"

#include <algorithm>

#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "src/fleet/model/data.h"
#include "src/fleet/model/text.h"

namespace stele::fleet {
namespace {

bool IsDatabaseProduct(const std::string& word) {
  return IsAmong(word,
                 {"cassandra",   "clickhouse", "cockroach",  "couchdb",    "elasticsearch", "etcd",
                  "influxdb",    "keydb",      "mariadb",    "mongo",      "mongodb",       "mssql",
                  "mysql",       "neo4j",      "opensearch", "percona",    "pgdata",        "pgsql",
                  "pgvector",    "postgis",    "postgres",   "postgresql", "rabbitmq",      "redis",
                  "timescaledb", "valkey"});
}

// `shop-db` and `mysql-server` are databases, and `db-backup` and `mongo-express` are not.
bool NamesDatabase(const std::string& name) {
  const Strings words = absl::StrSplit(absl::StripSuffix(name, "-server"), absl::ByAnyChar("/-_."));
  return IsAmong(words.back(), {"db", "database"}) || IsDatabaseProduct(words.back());
}

// Databases share such directories without harm.
bool IsBesideData(const std::string& word) {
  return IsAmong(word,
                 {"archive", "backup", "backups", "certs",  "cnf",    "conf",   "config", "dev",
                  "dump",    "dumps",  "etc",     "export", "files",  "import", "initdb", "log",
                  "logs",    "run",    "scripts", "share",  "shared", "ssl",    "tmp"});
}

std::string WithoutTag(const std::string& image) {
  return image.substr(0, image.find_first_of(":@", image.rfind('/') + 1));
}

std::string DataNameOf(const std::string& job, const Mount& mount) {
  const std::string volume = VolumeNameOf(job, mount);
  return volume.empty() ? mount.source : volume;
}

}  // namespace

bool IsDatabaseMount(const ContainerSpec& spec, const Mount& mount) {
  if (spec.disposable || mount.read_only || mount.type == Mount::Type::kTmpfs ||
      IsAnonymous(mount)) {
    return false;
  }
  const Strings path = absl::StrSplit(mount.target, absl::ByAnyChar("/-_."));
  if (std::ranges::any_of(path, IsBesideData)) return false;
  return NamesDatabase(spec.service) || NamesDatabase(WithoutTag(spec.image)) ||
         std::ranges::any_of(path, IsDatabaseProduct);
}

const Mount* CommonDatabase(const std::string& first_job, const ContainerSpec& first,
                            const std::string& second_job, const ContainerSpec& second) {
  // Templates and PGDATA can give each server a directory of its own.
  const auto directory = [](const ContainerSpec& spec) {
    return spec.environment.contains("PGDATA") ? spec.environment.at("PGDATA") : "";
  };
  if (first_job == second_job && first.has_templates) return nullptr;
  if (!directory(first).empty() && !directory(second).empty() &&
      directory(first) != directory(second)) {
    return nullptr;
  }
  // A tool beside a database may have its image, but has another name and another command.
  const bool is_same_program = WithoutTag(first.image) == WithoutTag(second.image) &&
                               first.command == second.command &&
                               first.entrypoint == second.entrypoint;
  const bool is_same_service =
      first_job == second_job || (!first.service.empty() && first.service == second.service);
  if (!is_same_program && !is_same_service) return nullptr;
  for (const Mount& mine : first.mounts) {
    for (const Mount& theirs : second.mounts) {
      if (mine.target == theirs.target &&
          DataNameOf(first_job, mine) == DataNameOf(second_job, theirs) &&
          IsDatabaseMount(first, mine) && IsDatabaseMount(second, theirs)) {
        return &mine;
      }
    }
  }
  return nullptr;
}

}  // namespace stele::fleet
