#include "src/features/import/import_check.h"

#include <gtest/gtest.h>

#include <string>

namespace stele::server {
namespace {

TEST(ImportCheckTest, KubeadmIsKnownByItsCertificatesOrItsManifest) {
  const std::string manifest = "  - command:\n    - etcd\n    - --data-dir=/var/lib/etcd\n";
  Options options;
  options.data_dir = "/var/lib/etcd/";
  EXPECT_FALSE(IsOfKubeadm(options, ""));
  EXPECT_TRUE(IsOfKubeadm(options, manifest));
  options.data_dir = "/var/lib/etc";
  EXPECT_FALSE(IsOfKubeadm(options, manifest));
  options.cert_file = "/etc/kubernetes/pki/etcd/server.crt";
  EXPECT_TRUE(IsOfKubeadm(options, ""));
}

}  // namespace
}  // namespace stele::server
