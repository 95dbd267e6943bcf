#include "src/stele/kubeadm/node_files.h"

#include <unistd.h>

#include <cstdio>
#include <filesystem>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/base/file_replacement.h"
#include "src/base/status_macros.h"
#include "src/base/text/printable.h"
#include "src/base/text/text_file.h"
#include "src/command/system/files.h"
#include "src/stele/kubeadm/pod_changes.h"

namespace stele::kubeadm {
namespace {

bool Exists(const std::string& path) { return access(path.c_str(), F_OK) == 0; }

absl::StatusOr<Manifest> ReadManifest(const std::string& path) {
  STELE_TRY_ASSIGN(const std::string text, text::ReadTextFile(path));
  absl::StatusOr<Manifest> manifest = Manifest::Parse(text);
  if (manifest.ok()) return manifest;
  return absl::InvalidArgumentError(absl::StrCat(path, ": ", manifest.status().message()));
}

// The kubelet reads every file there whose name does not begin with a dot, whatever its suffix.
absl::Status CheckNoCopies() {
  std::error_code ignored;
  const std::filesystem::path folder = std::filesystem::path(kApiPath).parent_path();
  for (const auto& entry : std::filesystem::directory_iterator(folder, ignored)) {
    const std::filesystem::path& path = entry.path();
    if (path.filename().string().starts_with('.')) continue;
    absl::StatusOr<Manifest> manifest = ReadManifest(path);
    if (!manifest.ok()) continue;
    const std::string name = TextAt(manifest->pod(), {"metadata", "name"});
    if ((name == "etcd" || name == "kube-apiserver" || name == "stele") &&
        path.filename() != name + ".yaml") {
      return absl::FailedPreconditionError(absl::StrCat(
          "the kubelet may run ", text::Printable(path.string()), " in place of ", name,
          ".yaml; move that file out of the directory, and run the command again"));
    }
  }
  return absl::OkStatus();
}

Stage StageOf(const std::string& data_dir) {
  if (Exists(kRemovedEtcdPath)) return Exists(kSidePath) ? Stage::kEtcdRemoved : Stage::kSwapping;
  if (Exists(kSidePath)) return Stage::kBeside;
  if (Exists(data_dir + "/member/store")) return Stage::kInPlace;
  return Exists(kRemovedSidePath) ? Stage::kLeaving : Stage::kEtcd;
}

}  // namespace

std::string NodeFiles::side_dir() const { return absl::StrCat(data_dir, "/", kSideFolder); }

absl::StatusOr<NodeFiles> ReadNodeFiles() {
  if (geteuid() != 0) return absl::FailedPreconditionError("run this as root");
  if (!Exists(kApiPath) || (!Exists(kEtcdPath) && !Exists(kRemovedEtcdPath))) {
    return absl::FailedPreconditionError(absl::StrCat(
        Exists(kApiPath) ? kEtcdPath : kApiPath,
        " is missing; run this on a control plane node whose etcd is a Pod of kubeadm"));
  }
  STELE_TRY(CheckNoCopies());
  STELE_TRY_ASSIGN(Manifest api, ReadManifest(kApiPath));
  STELE_TRY_ASSIGN(Manifest etcd,
                   ReadManifest(Exists(kRemovedEtcdPath) ? kRemovedEtcdPath : kEtcdPath));
  std::optional<Manifest> side;
  if (Exists(kSidePath) || Exists(kRemovedSidePath)) {
    STELE_TRY_ASSIGN(side, ReadManifest(Exists(kSidePath) ? kSidePath : kRemovedSidePath));
  }
  absl::Status status;
  const auto on_node = [&](const char* flag) {
    const std::optional<std::string> path = etcd.HostPath(etcd.Flag(flag));
    if (etcd.Flag(flag).empty() || !path) {
      status.Update(absl::FailedPreconditionError(absl::StrCat(
          "etcd's manifest has no --", flag, " on a hostPath volume, unlike those of kubeadm")));
    }
    return path.value_or("");
  };
  const std::string data_dir = on_node("data-dir");
  client::TlsOptions tls;
  tls.ca_file = on_node("trusted-ca-file");
  tls.certificate_file = on_node("peer-cert-file");
  tls.key_file = on_node("peer-key-file");
  if (!status.ok()) return status;
  return NodeFiles{StageOf(data_dir), std::move(api), std::move(etcd),
                   std::move(side),   data_dir,       tls};
}

absl::Status WriteManifest(const std::string& path, const Manifest& manifest) {
  const std::string text = manifest.Text();
  if (const auto present = ReadManifest(path); present.ok() && present->Text() == text) {
    return absl::OkStatus();
  }
  // The kubelet ignores names that begin with a dot.
  std::string draft = std::filesystem::path(path).parent_path() / ".stele-XXXXXX";
  if (!WriteDraft(&draft, text, {.access_from = kApiPath})) {
    return SystemError("cannot write " + path);
  }
  return MoveFile(draft, path);
}

absl::Status MoveFile(const std::string& from, const std::string& to) {
  if (!Exists(from)) return absl::OkStatus();
  if (std::rename(from.c_str(), to.c_str()) == 0 && SyncParent(to) && SyncParent(from)) {
    return absl::OkStatus();
  }
  return SystemError(absl::StrCat("cannot move ", from, " to ", to));
}

absl::Status RemoveFile(const std::string& path) {
  if (!Exists(path) || (unlink(path.c_str()) == 0 && SyncParent(path))) return absl::OkStatus();
  return SystemError("cannot remove " + path);
}

absl::StatusOr<std::string> SetAside(const std::string& directory, const std::string& stem) {
  if (!Exists(directory)) return "";
  std::string name = stem;
  for (int number = 2; Exists(name); ++number) name = absl::StrCat(stem, "-", number);
  STELE_TRY(MoveFile(directory, name));
  return name;
}

}  // namespace stele::kubeadm
