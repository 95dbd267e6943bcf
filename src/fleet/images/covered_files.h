// The files of an image below the target of a volume. An engine copies them only into an empty
// volume, so the volume hides what later builds change there.
#pragma once

#include <functional>
#include <string>

#include "src/base/text/strings.h"

namespace stele::fleet {

// A short digest of the content. Empty if the file cannot be read.
std::string FingerprintOf(int descriptor);

// How a volume differs from a build. Paths are relative to the target.
struct VolumeDifference {
  text::Strings outdated;  // as an earlier build had them
  text::Strings lacking;   // no earlier build had them
  text::Strings unclear;   // the volume's files are from no known build
  bool has_data = false;   // containers have changed or deleted a file of the image
};

template <typename Visitor>
void Fields(Visitor& field, VolumeDifference& difference) {
  field("outdated", difference.outdated);
  field("lacking", difference.lacking);
  field("unclear", difference.unclear);
  field("has_data", difference.has_data);
}

// The maps have fingerprints by path, and `present` returns that of a file in the volume. `known`
// has what the volume got from earlier builds, and is brought up to date.
VolumeDifference CompareWithBuild(const text::StringMap& built,
                                  const std::function<std::string(const std::string&)>& present,
                                  text::StringMap& known);

}  // namespace stele::fleet
