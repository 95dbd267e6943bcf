// Updates this host: observes the facts for steps.h and performs its actions, on its own thread.
#pragma once

#include <atomic>
#include <condition_variable>
#include <filesystem>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

#include "src/fleet/update/coordinator.h"
#include "src/fleet/update/rauc.h"

namespace stele::fleet::update {

struct UpdaterOptions {
  Settings settings;
  Host host;
  std::filesystem::path directory;  // exists, and is shared by both systems
  reboot::ConnectMember connect;
  Log info;
  Log warn;
};

class Updater {
 public:
  Updater(client::Client& client, UpdaterOptions options);
  // Waits for the action that is under way. A process may also exit at any time without it.
  ~Updater();

  // Thread-safe.
  void set_agent_healthy(bool healthy) { is_agent_healthy_ = healthy; }

 private:
  void Run();
  // Makes one decision and acts on it. Returns the pause before the next.
  absl::Duration Tick();
  absl::StatusOr<Facts> Observe();
  std::string HealthProblem();
  absl::Status Perform(Action action);
  absl::Status DownloadBundle();
  absl::Status InstallBundle();
  void Save(const Progress& next, const Facts& facts);
  void Report(const std::string& message);
  absl::Duration PauseWhileWaiting(const Facts& facts) const;
  bool IsSoaking() const;

  const UpdaterOptions options_;
  const std::string bundle_path_;
  const std::string progress_path_;
  const Rauc rauc_;
  Coordinator coordinator_;
  Progress progress_;
  std::optional<RaucStatus> system_;  // as last read
  bool is_system_stale_ = true;
  std::string health_;
  std::string logged_;                             // the last warning
  std::optional<absl::Duration> reboot_asked_at_;  // uptime
  std::atomic<bool> is_agent_healthy_ = false;
  std::atomic<bool> is_stopped_ = false;

  std::mutex mutex_;
  std::condition_variable wake_;
  bool has_news_ = false;  // guarded by mutex_
  std::unique_ptr<Subscription> subscription_;
  std::thread thread_;
};

}  // namespace stele::fleet::update
