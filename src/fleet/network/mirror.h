// The network's records and the service records, with a copy in the agent's directory. An agent
// that starts while the store is away works from that copy, and so does the DNS standby.
#pragma once

#include <filesystem>
#include <functional>
#include <memory>
#include <string>

#include "src/command/discovery/catalog.h"
#include "src/fleet/agent/machine.h"
#include "src/fleet/network/view.h"

namespace stele::fleet::network {

using Log = std::function<void(const std::string&)>;

class Mirror {
 public:
  // Fills the catalog from the saved copy, if there is one.
  Mirror(const std::filesystem::path& directory, Catalog& catalog, Log warn);

  // For the changes under ServicePrefix, and those under kNetworkPrefix.
  void OnServices(const Changes& changes);
  void OnNetwork(const Changes& changes);

  // Gives the changes to the catalog's directory and to `publish`, and saves them. In a large fleet
  // it takes pauses between these. Returns when to call it again.
  Uptime Step(const std::function<void(std::shared_ptr<const View>)>& publish);
  // Without a pause.
  void Save();
  const std::filesystem::path& file() const { return file_; }

 private:
  void Remember(const std::string& prefix, const Changes& changes);

  const std::filesystem::path file_;
  Catalog& catalog_;
  const Log warn_;
  View view_;
  std::shared_ptr<const View> published_;  // null if the view has changed since
  StringMap entries_;
  bool has_news_ = false;
  bool is_saved_ = true;
  bool can_save_ = true;
  Uptime publish_at_;
  Uptime save_at_;
};

}  // namespace stele::fleet::network
