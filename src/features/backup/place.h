// Tells a member whether its files were moved or copied (docs/internals/archive.md).
#pragma once

#include <string>

#include "src/storage/file_system.h"

namespace stele::server {

class StorePlace {
 public:
  // `files` outlives this object.
  StorePlace(storage::FileSystem* files, std::string store_dir);

  // The same after a restart or a rename, and different in a copy of the files or on a new system.
  // An exact copy of a machine is told apart by its claim. Empty if unknown.
  const std::string& id() const { return id_; }
  bool is_recorded() const { return recorded_ == id_; }
  // Whether the directory has the record of another place.
  bool has_changed() const { return !recorded_.empty() && recorded_ != id_; }
  void Record();

 private:
  storage::FileSystem* const files_;
  const std::string dir_;
  const std::string id_;
  std::string recorded_;
};

}  // namespace stele::server
