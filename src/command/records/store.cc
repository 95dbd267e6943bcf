#include "src/command/records/store.h"

#include <iterator>

namespace stele {
namespace {

constexpr size_t kMaxOperations = 128;
constexpr size_t kMaxTransactionBytes = 1 << 20;

size_t BytesOf(const Transaction& transaction) {
  size_t bytes = 0;
  for (const Write& write : transaction.writes) {
    bytes += write.key.size() + (write.value ? write.value->size() : 0);
  }
  return bytes;
}

}  // namespace

bool Transaction::HasRoomFor(const Transaction& more) const {
  return guards.size() + more.guards.size() <= kMaxOperations &&
         writes.size() + more.writes.size() <= kMaxOperations &&
         BytesOf(*this) + BytesOf(more) <= kMaxTransactionBytes;
}

void Transaction::Append(Transaction more) {
  std::ranges::move(more.guards, std::back_inserter(guards));
  std::ranges::move(more.writes, std::back_inserter(writes));
}

}  // namespace stele
