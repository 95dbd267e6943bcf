#include "tests/sim/recovery/sim_bucket.h"

#include <functional>
#include <memory>
#include <set>
#include <vector>

#include "src/raft/check.h"

namespace stele::sim {

class SimBucket::Connection final : public archive::ObjectStorage {
 public:
  Connection(SimBucket* bucket, server::Host* host, std::set<std::string>* changed)
      : bucket_(bucket), host_(host), changed_(changed) {}

  absl::Status Put(const std::string& name, std::string_view bytes) override {
    return Change(name, [bucket = bucket_, name, copy = std::string(bytes)] {
      bucket->objects_[name] = copy;
    });
  }
  absl::Status PutIfAbsent(const std::string& name, std::string_view bytes) override {
    return Change(name, [bucket = bucket_, name, copy = std::string(bytes)] {
      bucket->objects_.try_emplace(name, copy);
    });
  }
  absl::Status Remove(const std::string& name) override {
    return Change(name,
                  [bucket = bucket_, name] { bucket->removals_ += bucket->objects_.erase(name); });
  }

  absl::StatusOr<std::string> Get(const std::string& name) override {
    if (absl::Status sent = Travel(); !sent.ok()) return sent;
    const auto found = bucket_->objects_.find(name);
    if (found == bucket_->objects_.end()) return absl::NotFoundError(name);
    return found->second;
  }
  absl::StatusOr<std::vector<std::string>> List(const std::string& prefix) override {
    std::vector<std::string> names;
    for (const auto& [name, bytes] : bucket_->objects_) {
      if (name.starts_with(prefix)) names.push_back(name);
    }
    if (absl::Status received = Travel(); !received.ok()) return received;
    return names;
  }
  absl::StatusOr<std::vector<std::string>> ListFolders() override {
    std::set<std::string> folders;
    for (const auto& [name, bytes] : bucket_->objects_) {
      if (const auto end = name.find('/'); end != std::string::npos) {
        folders.insert(name.substr(0, end));
      }
    }
    return std::vector(folders.begin(), folders.end());
  }

 private:
  absl::Status Travel() {
    if (host_ == nullptr) return absl::OkStatus();
    RandomStream& random = bucket_->random_;
    const bool stalls = random.Chance(bucket_->failure_rate_ / 10);
    host_->Sleep(absl::Microseconds(random.Between(1, stalls ? 8 * kSecond : 20 * kMillisecond)));
    return random.Chance(bucket_->failure_rate_) ? absl::UnavailableError("the bucket has failed")
                                                 : absl::OkStatus();
  }

  absl::Status Change(const std::string& name, const std::function<void()>& effect) {
    if (changed_ != nullptr) changed_->insert(name);
    absl::Status sent = Travel();
    if (sent.ok()) {
      effect();
      return Travel();
    }
    RandomStream& random = bucket_->random_;
    if (random.Chance(0.3)) bucket_->queue_.After(random.Between(1, 20 * kSecond), effect);
    return sent;
  }

  SimBucket* const bucket_;
  server::Host* const host_;
  std::set<std::string>* const changed_;
};

SimBucket::SimBucket(EventQueue* queue, std::uint64_t seed)
    : queue_(*queue), random_(seed, "bucket") {
  STELE_CHECK(archive::ReadMarker(Open().storage.get(), /*creates=*/true).ok());
}

archive::Location SimBucket::Open(server::Host* host, std::set<std::string>* changed) {
  return {std::make_shared<Connection>(this, host, changed), std::nullopt};
}

}  // namespace stele::sim
