// The features of steled. To add one, make a folder with a Feature (src/server/member/feature.h),
// and list it here and in CMakeLists.txt.
#include "src/features/backup/feature.h"
#include "src/features/follow/feature.h"
#include "src/features/import/feature.h"
#include "src/features/pki/feature.h"
#include "src/features/pods/feature.h"
#include "src/features/quota/feature.h"
#include "src/features/spares/feature.h"

namespace stele::server {

Features MakeFeatures() {
  Features features;
  features.push_back(MakeImportFeature());
  features.push_back(MakePkiFeature());
  features.push_back(MakeFollowFeature());
  features.push_back(MakeBackupFeature());
  features.push_back(MakeSparesFeature());
  features.push_back(MakeQuotaFeature());
  features.push_back(MakePodsFeature());
  return features;
}

}  // namespace stele::server
