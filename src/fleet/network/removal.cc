#include "src/fleet/network/removal.h"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <mutex>

#include "absl/strings/str_cat.h"
#include "src/fleet/network/devices.h"
#include "src/fleet/network/engine_network.h"
#include "src/fleet/network/firewall.h"
#include "src/fleet/network/kernel.h"
#include "src/fleet/network/proxy.h"

namespace stele::fleet::network {
namespace {

absl::Status TryRemoval(const std::filesystem::path& directory, const DockerApi& engine) {
  Devices devices(directory, {});
  absl::Status status = devices.Survey();
  status.Update(devices.Disconnect());
  // The rules of an unused network keep the remaining containers apart.
  status.Update(Firewall().Apply({}, false));
  status.Update(Proxy(directory / "proxy").Apply({}));
  if (!status.ok()) return status;
  status = HasEngineNetwork(engine, {}, DockerApi::kCallTimeout).status();
  if (status.ok()) status = DeleteEngineNetwork(engine);
  const bool is_foreign = absl::IsFailedPrecondition(status);
  return status.ok() || is_foreign ? Firewall::Remove() : status;
}

}  // namespace

void RemoveNetwork(const std::stop_token& stop, const std::filesystem::path& directory,
                   const DockerApi& engine, const Log& info) {
  std::error_code ignored;
  if (!std::filesystem::exists(directory / kSubnetFile, ignored)) return;
  const Descriptor namespace_lock = LockNamespace();
  if (!namespace_lock) return;
  std::mutex mutex;
  std::unique_lock lock(mutex);
  for (int attempt = 1; !stop.stop_requested(); ++attempt) {
    const absl::Status status = TryRemoval(directory, engine);
    if (status.ok()) {
      std::filesystem::remove(directory / kSubnetFile, ignored);
      return info("the container network is removed from this host");
    }
    if (attempt == 1) {
      info(absl::StrCat("the rest of the container network will be removed as soon as possible: ",
                        status.message()));
    }
    std::condition_variable_any().wait_for(lock, stop, std::chrono::seconds(std::min(attempt, 60)),
                                           [] { return false; });
  }
}

}  // namespace stele::fleet::network
