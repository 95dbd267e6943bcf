#include "src/stele/offline/archive_flags.h"

#include <filesystem>
#include <iostream>
#include <optional>
#include <system_error>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "absl/time/clock.h"
#include "src/base/status_macros.h"
#include "src/base/text/time_text.h"
#include "src/command/runner.h"
#include "src/features/backup/archive/s3_credentials.h"

namespace stele::cli {

void ArchiveFlags::Register(FlagSet& flags) {
  flags.Add("s3-endpoint", &s3_endpoint, "The URL of an S3-compatible server (default: AWS)");
  flags.Add("s3-region", &s3_region, "The bucket's region (default: AWS_REGION, or us-east-1)");
  flags.Add("s3-credentials-file", &s3_credentials_file,
            "A file like ~/.aws/credentials (default: the AWS_ variables, or that file)");
  flags.Add("s3-ca-file", &s3_ca_file, "The CA of the S3 server (default: the system's)");
  flags.Add("s3-virtual-hosted", &s3_virtual_hosted, "Address the bucket as BUCKET.ENDPOINT");
  flags.Add("s3-instance-role", &s3_instance_role, "Get the keys from the EC2 instance's role");
  flags.Add("key-file", &key_file, "The key that encrypts the archive");
}

absl::Status ArchiveFlags::Fill(stelepb::BackupConfig* config) const {
  const auto set_path = [](const std::string& path, std::string* field) {
    std::error_code error;
    if (!path.empty()) *field = std::filesystem::absolute(path, error);
  };
  set_path(s3_credentials_file, config->mutable_s3_credentials_file());
  set_path(s3_ca_file, config->mutable_s3_ca_file());
  set_path(key_file, config->mutable_key_file());
  if (!s3_endpoint.empty()) config->set_s3_endpoint(s3_endpoint);
  if (s3_virtual_hosted) config->set_s3_virtual_hosted(true);
  if (s3_instance_role || !s3_credentials_file.empty()) {
    config->set_s3_instance_role(s3_instance_role);
  }
  if (!s3_region.empty()) config->set_s3_region(s3_region);
  for (const char* name : {"AWS_REGION", "AWS_DEFAULT_REGION"}) {
    if (config->s3_region().empty()) config->set_s3_region(archive::Environment(name));
  }
  // The AWS tools take it from here, and the keys beside it are not meant for AWS.
  for (const char* name : {"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"}) {
    if (config->s3_endpoint().empty()) config->set_s3_endpoint(archive::Environment(name));
  }
  const absl::Status valid = archive::Normalize(config);
  return valid.ok() ? valid : Failure(kExitBadArguments, std::string(valid.message()));
}

absl::StatusOr<archive::Inventory> ReadInventory(const stelepb::BackupConfig& config,
                                                 bool is_local) {
  const auto on_outage = [](const absl::Status& status) {
    Warn(absl::StrCat(status.message(), "; retrying for five minutes"));
  };
  STELE_TRY_ASSIGN(
      const archive::Location location,
      archive::OpenLocation(
          config, {.attempts = 12, .trusts_credentials_file = is_local, .on_outage = on_outage}));
  return archive::Inventory::Read(location);
}

absl::StatusOr<archive::Inventory> ReadInventory(const std::string& url,
                                                 const ArchiveFlags& flags) {
  stelepb::BackupConfig config;
  config.set_url(url);
  STELE_TRY(flags.Fill(&config));
  return ReadInventory(config, /*is_local=*/true);
}

absl::StatusOr<archive::ArchiveChain> ChooseLine(const archive::Inventory& inventory,
                                                 const std::string& id) {
  STELE_TRY_ASSIGN(archive::ChosenArchive chosen, inventory.Choose(id));
  const std::string& taken = chosen.archive.id();
  if (id.empty() && inventory.lineage.Standings().at(taken) != archive::Standing::kProduction) {
    Warn(
        absl::StrCat("the cluster went on in an archive that has no checkpoint, so this uses the "
                     "earlier archive ",
                     taken));
  } else if (id.empty() && inventory.catalogs.size() > 1) {
    std::cerr << "Using production's archive " << taken << " ("
              << archive::Describe(inventory.lineage.origins.at(taken)) << "); `stele backup list "
              << inventory.location.arguments << "` shows the others.\n";
  }
  const archive::Origin& origin = inventory.lineage.origins.at(taken);
  if (id.empty() && origin.cause() == archive::Origin::MOVED &&
      inventory.IsRestorable(origin.parent())) {
    Warn(absl::StrCat("archive ", taken,
                      " comes from a data directory that was moved or copied; if that was not "
                      "production, give --archive-id ",
                      origin.parent()));
  }
  return archive::ArchiveChain(std::move(chosen), inventory.lineage);
}

absl::StatusOr<archive::Point> ParseArchivePoint(const std::string& text, const std::string& flag) {
  using Kind = archive::Point::Kind;
  const std::string word = absl::AsciiStrToLower(absl::StripAsciiWhitespace(text));
  if (word == "latest" || word == "now") return archive::Point{};
  absl::string_view number = word;
  const bool is_index = absl::ConsumePrefix(&number, "index:");
  if (std::int64_t value = 0; absl::SimpleAtoi(number, &value)) {
    if (value > 0) return archive::Point{is_index ? Kind::kIndex : Kind::kRevision, value};
  } else if (const std::optional<absl::Time> time =
                 text::ParseTime(text, absl::Now(), text::LocalZone())) {
    return archive::Point{Kind::kTime, absl::ToUnixMillis(*time)};
  }
  return Failure(kExitBadArguments,
                 flag +
                     ": expected `latest`, a revision (1042), a time ago (10m) or a time "
                     "(2026-12-24T14:00:00Z)");
}

archive::ReplayOptions ReplayProgress::Options() {
  archive::ReplayOptions options;
  options.engine.block_cache_bytes = std::size_t{64} << 20U;
  options.engine.memtable_bytes = std::size_t{128} << 20U;  // fewer files to merge
  options.store.written_value_bytes = std::size_t{1} << 20U;
  options.progress = [this](const std::string& task, std::int64_t done, std::int64_t total) {
    if (line_ == nullptr || task != task_ || done < done_) {
      line_.reset();
      line_ = std::make_unique<Progress>(
          task, total, task.starts_with("down") ? Progress::Unit::kBytes : Progress::Unit::kPieces);
      task_ = task;
      done_ = 0;
    }
    line_->Advance(done - std::exchange(done_, done));
    return absl::OkStatus();
  };
  options.skipped = [this](const absl::Status& damage) {
    Clear();
    Warn(absl::StrCat(damage.message(), "; using an earlier checkpoint"));
  };
  return options;
}

}  // namespace stele::cli
