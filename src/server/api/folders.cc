#include "src/server/api/folders.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include "src/base/status_macros.h"
#include "src/server/rpc/queue_keys.h"

namespace stele::server {
namespace {

constexpr std::int64_t kDefaultEntries = 200;
constexpr std::int64_t kEntriesMax = 1000;
constexpr std::size_t kFolderPageBytes = std::size_t{1} << 20U;
// Read to count the keys of all folders of a page; each gets an equal share.
constexpr std::size_t kCountedKeysMax = 50'000;

absl::Status CountFolders(const storage::ReadView& view, stelepb::ListFolderResponse* response) {
  const auto folders = static_cast<std::size_t>(
      std::ranges::count_if(response->entries(), &stelepb::FolderEntry::is_folder));
  for (stelepb::FolderEntry& entry : *response->mutable_entries()) {
    if (!entry.is_folder()) continue;
    const std::size_t share = kCountedKeysMax / folders;
    const absl::StatusOr<std::int64_t> count =
        view.CountRange(entry.kv().key(), PrefixEnd(entry.kv().key()), share);
    if (!count.ok() && !absl::IsCancelled(count.status())) return count.status();
    entry.set_count(count.value_or(static_cast<std::int64_t>(share)));
    entry.set_has_more_keys(!count.ok());
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status ListFolder(const storage::ReadView& view, const stelepb::ListFolderRequest& request,
                        stelepb::ListFolderResponse* response) {
  const std::string& prefix = request.prefix();
  if (!request.page().empty() && !request.page().starts_with(prefix)) {
    return absl::InvalidArgumentError("stele: page must be the next_page of an earlier response");
  }
  const std::string separator = request.separator().empty() ? "/" : request.separator();
  const std::string no_end(1, '\0');
  const std::int64_t limit =
      request.limit() <= 0 ? kDefaultEntries : std::min(request.limit(), kEntriesMax);
  etcdserverpb::RangeRequest rest;
  rest.set_key(std::max({prefix, request.page(), no_end}));
  rest.set_range_end(PrefixEnd(prefix));
  rest.set_keys_only(true);
  std::size_t bytes = 0;
  // Keys are read in growing runs. A folder ends a run, because its keys are skipped.
  for (std::int64_t run = 1;;) {
    etcdserverpb::RangeResponse keys;
    bool has_more = false;
    STELE_TRY(view.RangePage(rest, run, kFolderPageBytes, &keys, &has_more));
    run = std::min(2 * run, limit);
    for (mvccpb::KeyValue& kv : *keys.mutable_kvs()) {
      if (response->entries_size() >= limit || bytes >= kFolderPageBytes) {
        response->set_next_page(kv.key());
        return CountFolders(view, response);
      }
      bytes += kv.key().size();
      stelepb::FolderEntry* const entry = response->add_entries();
      const std::size_t name_end = kv.key().find(separator, prefix.size());
      if (name_end == std::string::npos) {
        rest.set_key(kv.key() + '\0');
        *entry->mutable_kv() = std::move(kv);
        continue;
      }
      entry->set_is_folder(true);
      entry->mutable_kv()->set_key(kv.key().substr(0, name_end + separator.size()));
      rest.set_key(PrefixEnd(entry->kv().key()));
      has_more = rest.key() != no_end;
      run = 1;
      break;
    }
    if (!has_more) return CountFolders(view, response);
  }
}

}  // namespace stele::server
