#include "src/fleet/network/mirror.h"

#include <utility>

#include "src/client/boot_time.h"
#include "src/command/system/files.h"
#include "src/fleet/model/json_record.h"
#include "src/fleet/model/keys.h"

namespace stele::fleet::network {
namespace {

// When work that began at `start` may be repeated, so that it takes a small part of the time.
Uptime AfterPause(Uptime start, int64_t factor, absl::Duration longest) {
  const Uptime now = client::BootTime();
  return now + std::min((now - start) * factor, longest);
}

}  // namespace

Mirror::Mirror(const std::filesystem::path& directory, Catalog& catalog, Log warn)
    : file_(directory / "records"), catalog_(catalog), warn_(std::move(warn)) {
  const Json saved = Json::parse(ContentOf(file_), nullptr, /*allow_exceptions=*/false);
  if (!FromJson(saved, entries_).empty()) return;
  Changes changes = {.is_snapshot = true};
  for (const auto& [key, value] : entries_) changes.entries.push_back({key, value});
  view_.Apply(changes);
  catalog_.Apply(changes);
  catalog_.set_directory(DirectoryOf(view_));
  has_news_ = true;
}

void Mirror::OnServices(const Changes& changes) {
  for (const std::string& message : catalog_.Apply(changes)) warn_(message);
  Remember(ServicePrefix(catalog_.domain()), changes);
  has_news_ = has_news_ || changes.is_snapshot || !view_.endpoints.empty();
}

void Mirror::OnNetwork(const Changes& changes) {
  for (const std::string& message : view_.Apply(changes)) warn_(message);
  Remember(kNetworkPrefix, changes);
  published_.reset();
  has_news_ = true;
}

void Mirror::Remember(const std::string& prefix, const Changes& changes) {
  if (changes.is_snapshot) {
    std::erase_if(entries_, [&prefix](const auto& each) { return each.first.starts_with(prefix); });
  }
  for (const Entry& entry : changes.entries) {
    if (entry.value) {
      entries_[entry.key] = *entry.value;
    } else {
      entries_.erase(entry.key);
    }
  }
  is_saved_ = false;
}

Uptime Mirror::Step(const std::function<void(std::shared_ptr<const View>)>& publish) {
  if (!view_.is_loaded || !catalog_.loaded()) return kNever;
  Tick tick = {{}, client::BootTime()};
  if (has_news_ && tick.Reached(publish_at_)) {
    if (published_ == nullptr) {
      published_ = std::make_shared<View>(view_);
      catalog_.set_directory(DirectoryOf(view_));
    }
    publish(published_);
    has_news_ = false;
    publish_at_ = AfterPause(tick.uptime, 5, absl::Milliseconds(500));
  }
  if (!is_saved_ && tick.Reached(save_at_)) {
    const Uptime start = client::BootTime();
    Save();
    save_at_ = AfterPause(start, 100, absl::Seconds(10));
  }
  return tick.next;
}

void Mirror::Save() {
  if (!view_.is_loaded || !catalog_.loaded() || std::exchange(is_saved_, true)) return;
  const absl::Status saved = WriteAtomically(file_, JsonText(ToJson(entries_)));
  if (std::exchange(can_save_, saved.ok()) && !saved.ok()) warn_(std::string(saved.message()));
}

}  // namespace stele::fleet::network
