#include "src/stele/delivery/stale_files.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "src/base/service_names.h"
#include "src/base/text/printable.h"
#include "src/raft/check.h"
#include "src/stele/service/service_access.h"

namespace stele::delivery {
namespace {

std::string StaleFilesRoot() { return absl::StrCat(kHealthRoot, "/files/"); }

}  // namespace

std::string StaleFileKey(const std::string& host, const std::string& file) {
  STELE_CHECK(file.starts_with('/'));
  return absl::StrCat(StaleFilesRoot(), host, file);
}

std::vector<status::Finding> StaleFileFindings(const client::Caller& caller) {
  const service::VisibleKeys visible =
      service::ReadVisible(caller, StaleFilesRoot(), 0, /*keys_only=*/true)
          .value_or(service::VisibleKeys());
  std::vector<status::Finding> findings;
  for (const stele::Entry& entry : visible.keys.entries) {
    const std::string subject = text::Printable(entry.key.substr(StaleFilesRoot().size()));
    const std::size_t slash = std::min(subject.find('/'), subject.size());
    findings.push_back(
        status::Found("stale-file", subject,
                      absl::StrCat("the file ", subject.substr(slash), " on ",
                                   subject.substr(0, slash), " does not follow the store"),
                      "see why in the log of `stele render` on that host"));
  }
  return findings;
}

}  // namespace stele::delivery
