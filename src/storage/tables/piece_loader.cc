#include "src/storage/tables/piece_loader.h"

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "src/base/status_macros.h"
#include "src/storage/mvcc/change_writer.h"
#include "src/storage/mvcc/snapshot_source.h"

namespace stele::storage {
namespace {

// Single keys as they are after the piece's changes so far.
class LoadedKeys final : public LatestSource {
 public:
  using LatestSource::LatestSource;

  void Note(const mvccpb::KeyValue& kv, const std::optional<KeyMeta>& meta) {
    changed_[kv.key()] = {meta, &kv};
  }

  absl::StatusOr<std::optional<KeyMeta>> Find(std::string_view key) const override {
    const auto found = changed_.find(key);
    if (found == changed_.end()) return LatestSource::Find(key);
    return found->second.meta;
  }

  absl::Status Load(std::string_view key, const KeyMeta& meta,
                    mvccpb::KeyValue* kv) const override {
    const auto found = changed_.find(key);
    if (found == changed_.end()) return LatestSource::Load(key, meta, kv);
    *kv = *found->second.kv;
    return absl::OkStatus();
  }

 private:
  struct Changed {
    std::optional<KeyMeta> meta;
    const mvccpb::KeyValue* kv = nullptr;
  };
  std::map<std::string_view, Changed> changed_;
};

}  // namespace

absl::StatusOr<std::int64_t> LoadPiece(const stelepb::CopiedChanges& piece,
                                       const EngineSnapshot& stored, QuotaTable* quotas,
                                       WriteBatch* batch) {
  if (piece.subs_size() != piece.events_size()) return DamagedRecord("staged copy");
  LoadedKeys keys(stored);
  ChangeWriter writer(batch);
  std::int64_t difference = 0;
  for (int i = 0; i < piece.events_size(); ++i) {
    const mvccpb::KeyValue& kv = piece.events(i).kv();
    const Revision revision{kv.mod_revision(), piece.subs(i)};
    STELE_TRY_ASSIGN(const std::optional<KeyMeta> before, keys.Find(kv.key()));
    std::optional<KeyMeta> after;
    std::optional<std::size_t> size;
    if (piece.events(i).type() == mvccpb::Event::PUT) {
      after = KeyMeta{revision, kv.create_revision(), kv.version(), kv.lease()};
      size = kv.value().size();
    }
    STELE_TRY(quotas->NoteChange(keys, kv.key(), before, size));
    writer.Write({kv.key(), before, after, kv.value(), revision}, [](const std::string&, bool) {});
    difference += (after ? 1 : 0) - (before ? 1 : 0);
    keys.Note(kv, after);
  }
  return difference;
}

}  // namespace stele::storage
