#include "src/fleet/images/covered_files.h"

#include <unistd.h>

#include "src/fleet/model/data.h"

namespace stele::fleet {

std::string FingerprintOf(int descriptor) {
  std::string digest = "empty";
  std::string piece(64 << 10, '\0');
  ssize_t count = 0;
  while ((count = read(descriptor, piece.data(), piece.size())) > 0) {
    digest = Sha256Hex(digest.append(piece, 0, static_cast<size_t>(count)));
  }
  return count < 0 ? "" : digest.substr(0, 16);
}

VolumeDifference CompareWithBuild(const StringMap& built,
                                  const std::function<std::string(const std::string&)>& present,
                                  StringMap& known) {
  const bool is_first = known.empty();
  VolumeDifference difference;
  StringMap next;
  for (const auto& [path, wanted] : built) {
    const std::string found = present(path);
    const std::string& before = known[path];
    if (found == wanted) {
      next[path] = wanted;
    } else if (found == before && !is_first) {
      (found.empty() ? difference.lacking : difference.outdated).push_back(path);
      next[path] = before;
    } else {
      difference.has_data = true;
      if (wanted != before) difference.unclear.push_back(path);
      next[path] = wanted;
    }
  }
  known = std::move(next);
  return difference;
}

}  // namespace stele::fleet
