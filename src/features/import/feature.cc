#include "src/features/import/feature.h"

#include <cstdio>
#include <functional>
#include <string>
#include <vector>

#include "src/base/status_macros.h"
#include "src/features/import/etcd_import.h"
#include "src/features/import/etcd_origin.h"
#include "src/features/import/import_check.h"
#include "src/storage/posix_file_system.h"

namespace stele::server {
namespace {

int ReportImport(const std::string& data_dir, Options options,
                 const std::vector<std::string>& warnings) {
  storage::PosixFileSystem files;
  LocalDisk disk(&files);
  options.data_dir = data_dir;
  const ImportReport report = CheckImport(&disk, options, warnings);
  std::fputs(report.text.c_str(), stdout);
  return report.passed ? 0 : 1;
}

class ImportFeature final : public Feature {
 public:
  FlagGroup Flags() const override {
    return {
        "Importing etcd's data",
        {
            Works("import-etcd-data", FlagKind::kBool, "false", &Options::import_etcd_data,
                  "If --data-dir holds the data of a stopped etcd, import it. etcd's files move to "
                  "member/etcd. The default is true under the name etcd."),
            Works(
                "import-etcd-without", FlagKind::kTexts, "", &Options::import_etcd_without,
                "Names or IDs of etcd members that the import does not wait for. The other voters "
                "must be a majority."),
            Works("import-etcd-drop-v2-keys", FlagKind::kBool, "false",
                  &Options::import_etcd_drop_v2_keys,
                  "Import although etcd has keys of the v2 API, which are left behind."),
            Works(
                "check-import", FlagKind::kText, "", std::monostate(),
                "Report whether this data directory of etcd can be imported with the other flags, "
                "and exit. Command line only; `stele migrate check` uses it.")
                .Runs(ReportImport),
        },
    };
  }

  absl::Status PrepareData(Options* options, const Starting& process) override {
    STELE_TRY_ASSIGN(const auto origin, FindEtcdOrigin(process.files, options));
    if (origin == nullptr) return absl::OkStatus();
    const Common common{*options, *process.host};
    const auto give_up = [&process] {
      return process.is_stop_asked("importing etcd's data", /*advances=*/true);
    };
    return ImportEtcdData(
        *options, origin->paths,
        {.host = process.host,
         .store_options = common.memory_budget.state_machine,
         .while_serving = std::bind_front(process.while_serving, std::cref(common)),
         .give_up = give_up});
  }

  absl::Status OnOpened(const Opened& opened, const std::function<bool()>& give_up) override {
    if (!opened.data_dir.KeepsEtcdFiles()) return absl::OkStatus();
    return AwaitEtcdStopped(opened.options, opened.files, opened.data_dir.member(), opened.dialer,
                            give_up);
  }
};

}  // namespace

std::unique_ptr<Feature> MakeImportFeature() { return std::make_unique<ImportFeature>(); }

}  // namespace stele::server
