// Compares the counts of a store's quotas with its keys.
#pragma once

#include <cstdint>
#include <string>

#include "absl/strings/str_cat.h"
#include "src/storage/mvcc/state_machine.h"
#include "src/storage/tables/quota_record.h"

namespace stele::storage {

// Describes the first prefix whose counts are wrong; empty if there is none.
inline std::string QuotaMiscount(const ReadView& view) {
  for (const stelepb::QuotaUse& quota : QuotasOf(view.Settings(""))) {
    etcdserverpb::RangeRequest all;
    all.set_key(std::string(1, '\0'));
    all.set_range_end(all.key());
    etcdserverpb::RangeResponse found;
    if (!view.Range(all, &found).ok()) return "the keys cannot be read";
    std::int64_t keys = 0;
    std::int64_t bytes = 0;
    for (const mvccpb::KeyValue& kv : found.kvs()) {
      if (quota.is_user() || !kv.key().starts_with(quota.name())) continue;
      ++keys;
      bytes += std::ssize(kv.key()) + std::ssize(kv.value());
    }
    if (keys != quota.keys() || bytes != quota.bytes()) {
      return absl::StrCat(quota.ShortDebugString(), ", but found ", keys, " keys of ", bytes,
                          " bytes");
    }
  }
  return "";
}

}  // namespace stele::storage
