// Members, endpoints and backups as rows of text, for the formats that print one row each. Pure.
#pragma once

#include <string>
#include <vector>

#include "src/command/printer.h"

namespace stele::cli {

using Row = std::vector<std::string>;

struct Table {
  Row heading;
  std::vector<Row> rows;
};

Table MemberTable(const etcdserverpb::MemberListResponse& response);
Table StatusTable(const std::vector<EndpointStatus>& statuses, OutputRelease release);
Table HealthTable(const std::vector<EndpointHealth>& healths);
Table SnapshotTable(const SnapshotStatus& status, OutputRelease release);
Table HashTable(const std::vector<EndpointHash>& hashes, OutputRelease release);

// With borders; headings centred, cells to the right.
std::string Draw(const Table& table, OutputRelease release = OutputRelease::k34);

}  // namespace stele::cli
