// What a store remembers beside its engine, so that its readers need not ask the engine. It belongs
// to one store: what replaces the store's content makes a new one.
#pragma once

#include <cstddef>

#include "src/storage/mvcc/empty_spans.h"
#include "src/storage/mvcc/key_counts.h"
#include "src/storage/mvcc/meta_cache.h"
#include "src/storage/mvcc/repeated_lists.h"
#include "src/storage/mvcc/value_cache.h"
#include "src/storage/mvcc/written_values.h"

namespace stele::storage {

struct ReadMemory {
  ReadMemory(std::size_t meta_bytes, std::size_t value_bytes, std::size_t written_bytes,
             const KeyCountLimits& count_limits, const EmptySpanLimits& span_limits,
             const RepeatedListLimits& list_limits)
      : metas(meta_bytes),
        values(value_bytes),
        written(written_bytes),
        counts(count_limits),
        empty_spans(span_limits),
        lists(list_limits) {}

  MetaCache metas;
  ValueCache values;
  WrittenValues written;
  KeyCounts counts;
  EmptySpans empty_spans;
  RepeatedLists lists;
};

}  // namespace stele::storage
