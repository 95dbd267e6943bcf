// The operating system as the host of a member.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "src/server/runtime/clock.h"
#include "src/server/runtime/host.h"

namespace stele::server {

class SystemHost final : public Host {
 public:
  absl::Duration Now() const override { return clock_.Now(); }
  std::int64_t UnixMilliseconds() const override { return clock_.UnixMilliseconds(); }
  void Sleep(absl::Duration time) override;
  void Wait(absl::Duration time) override;
  void Notify() override;
  std::uint64_t RandomBits() override;
  std::unique_ptr<Runner> MakeRunner(Pump* pump, std::string name) override;
  std::unique_ptr<Worker> StartWorker(std::string name, std::function<void()> body) override;
  std::shared_ptr<Wakeup> MakeWakeup() override;
  void Exit() override;

 private:
  const BootTimeClock clock_ = {};
  const std::shared_ptr<Wakeup> main_wakeup_ = SystemHost::MakeWakeup();
};

}  // namespace stele::server
