#include "src/command/rows.h"

#include <algorithm>
#include <array>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "src/base/text/utf8.h"
#include "src/command/go_text.h"

namespace stele::cli {
namespace {

std::string BoolText(bool value) { return value ? "true" : "false"; }

size_t Width(std::string_view text) {
  size_t width = 0;
  while (!text.empty()) {
    text.remove_prefix(DecodeRune(text).length);
    ++width;
  }
  return width;
}

// The characters at the left, between columns and at the right.
using Joints = std::array<const char*, 3>;

struct Borders {
  const char* horizontal;
  const char* vertical;
  Joints top;
  Joints middle;
  Joints bottom;
};

constexpr Joints kPluses = {"+", "+", "+"};
constexpr Borders kAsciiBorders = {"-", "|", kPluses, kPluses, kPluses};
constexpr Borders kBoxBorders = {"─", "│", {"┌", "┬", "┐"}, {"├", "┼", "┤"}, {"└", "┴", "┘"}};

std::string Rule(const std::vector<size_t>& widths, const Borders& borders, const Joints& joints) {
  std::string line;
  for (const size_t width : widths) {
    line += line.empty() ? joints[0] : joints[1];
    for (size_t i = 0; i < width + 2; ++i) line += borders.horizontal;
  }
  return line + joints[2] + "\n";
}

// Adds the columns of etcdctl 3.6 to a row or the heading of `endpoint status`.
void WidenStatus(Row& row, const std::string& storage_version, const Row& sizes,
                 const Row& downgrade) {
  row.insert(row.begin() + 4, sizes.begin(), sizes.end());
  row.insert(row.begin() + 3, storage_version);
  row.insert(row.end(), downgrade.begin(), downgrade.end());
}

std::string DrawRow(const Row& row, const std::vector<size_t>& widths, const Borders& borders,
                    bool centred) {
  std::string line = borders.vertical;
  for (size_t i = 0; i < row.size(); ++i) {
    const size_t gap = widths[i] - Width(row[i]);
    const size_t left = centred ? gap / 2 : gap;
    line.append(left + 1, ' ').append(row[i]).append(gap - left + 1, ' ').append(borders.vertical);
  }
  return line + "\n";
}

}  // namespace

Table MemberTable(const etcdserverpb::MemberListResponse& response) {
  Table table{{"ID", "STATUS", "NAME", "PEER ADDRS", "CLIENT ADDRS", "IS LEARNER"}, {}};
  for (const auto& member : response.members()) {
    // A member tells its name when it starts for the first time.
    table.rows.push_back({absl::StrCat(absl::Hex(member.id())),
                          member.name().empty() ? "unstarted" : "started", member.name(),
                          absl::StrJoin(member.peerurls(), ","),
                          absl::StrJoin(member.clienturls(), ","), BoolText(member.islearner())});
  }
  return table;
}

Table StatusTable(const std::vector<EndpointStatus>& statuses, OutputRelease release) {
  Table table{{"ENDPOINT", "ID", "VERSION", "DB SIZE", "IS LEADER", "IS LEARNER", "RAFT TERM",
               "RAFT INDEX", "RAFT APPLIED INDEX", "ERRORS"},
              {}};
  for (const auto& [endpoint, status] : statuses) {
    table.rows.push_back({endpoint, absl::StrCat(absl::Hex(status.header().member_id())),
                          status.version(), FormatByteSize(static_cast<uint64_t>(status.dbsize())),
                          BoolText(status.leader() == status.header().member_id()),
                          BoolText(status.islearner()), absl::StrCat(status.raftterm()),
                          absl::StrCat(status.raftindex()), absl::StrCat(status.raftappliedindex()),
                          absl::StrJoin(status.errors(), ", ")});
    if (release < OutputRelease::k36) continue;
    const int64_t unused =
        status.dbsize() == 0 ? 0 : 100 - status.dbsizeinuse() * 100 / status.dbsize();
    WidenStatus(
        table.rows.back(), status.storageversion(),
        {FormatByteSize(static_cast<uint64_t>(status.dbsizeinuse())), absl::StrCat(unused, "%"),
         FormatByteSize(static_cast<uint64_t>(status.dbsizequota()))},
        {status.downgradeinfo().targetversion(), BoolText(status.downgradeinfo().enabled())});
  }
  if (release >= OutputRelease::k36) {
    WidenStatus(table.heading, "STORAGE VERSION", {"IN USE", "PERCENTAGE NOT IN USE", "QUOTA"},
                {"DOWNGRADE TARGET VERSION", "DOWNGRADE ENABLED"});
  }
  return table;
}

Table HealthTable(const std::vector<EndpointHealth>& healths) {
  Table table{{"ENDPOINT", "HEALTH", "TOOK", "ERROR"}, {}};
  for (const EndpointHealth& health : healths) {
    table.rows.push_back(
        {health.endpoint, BoolText(health.healthy), DurationText(health.took), health.error});
  }
  return table;
}

Table SnapshotTable(const SnapshotStatus& status, OutputRelease release) {
  Table table{{"HASH", "REVISION", "TOTAL KEYS", "TOTAL SIZE"},
              {{absl::StrCat(absl::Hex(status.hash)), absl::StrCat(status.revision),
                absl::StrCat(status.keys), FormatByteSize(status.bytes)}}};
  if (release >= OutputRelease::k36) {
    table.heading.emplace_back("VERSION");
    table.rows[0].push_back(status.storage_version);
  }
  return table;
}

Table HashTable(const std::vector<EndpointHash>& hashes, OutputRelease release) {
  Table table{{"ENDPOINT", "HASH"}, {}};
  if (release >= OutputRelease::k36) table.heading.emplace_back("HASH REVISION");
  for (const auto& [endpoint, hash] : hashes) {
    table.rows.push_back({endpoint, absl::StrCat(hash.hash())});
    if (release >= OutputRelease::k36) {
      table.rows.back().push_back(absl::StrCat(hash.hash_revision()));
    }
  }
  return table;
}

std::string Draw(const Table& table, OutputRelease release) {
  std::vector<size_t> widths;
  for (size_t i = 0; i < table.heading.size(); ++i) {
    size_t width = Width(table.heading[i]);
    for (const Row& row : table.rows) width = std::max(width, Width(row[i]));
    widths.push_back(width);
  }
  const Borders& borders = release >= OutputRelease::k37 ? kBoxBorders : kAsciiBorders;
  std::string text = Rule(widths, borders, borders.top) +
                     DrawRow(table.heading, widths, borders, /*centred=*/true);
  if (!table.rows.empty()) text += Rule(widths, borders, borders.middle);
  for (const Row& row : table.rows) text += DrawRow(row, widths, borders, /*centred=*/false);
  return text + Rule(widths, borders, borders.bottom);
}

}  // namespace stele::cli
