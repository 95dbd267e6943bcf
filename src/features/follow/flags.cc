#include "src/features/follow/flags.h"

#include "src/base/url.h"
#include "src/server/flags/flag_value.h"

namespace stele::server {
namespace {

absl::Status CheckFollowFlags(const Options& options) {
  const FollowOptions follow = FollowOptions::Of(options);
  const auto invalid = absl::FailedPreconditionError;
  if (follow.cert.empty() != follow.key.empty()) {
    return invalid("--follow-cert: give both this and --follow-key, or neither");
  }
  if (follow.user.empty() != follow.password_file.empty()) {
    return invalid("--follow-user: give both this and --follow-password-file, or neither");
  }
  if (follow.is_read_only && follow.urls.empty()) {
    return invalid("--follow-read-only: needs --follow");
  }
  if (follow.check_interval < absl::Seconds(1)) {
    return invalid("--follow-check-interval: must be at least 1s");
  }
  return absl::OkStatus();
}

}  // namespace

FlagGroup FollowFlags() {
  return FlagGroup{
      "Following etcd or Stele (in the environment only as STELE_*)",
      {
          Works("follow", FlagKind::kUrls, "", InValues(),
                "Keep a copy of the cluster with these client URLs, and pass writes on to it until "
                "`stele follow promote`. List all of its members."),
          Works("follow-cacert", FlagKind::kText, "", InValues(),
                "The CAs of the followed cluster. Empty: the system's."),
          Works("follow-cert", FlagKind::kText, "", InValues(),
                "The client certificate for the followed cluster."),
          Works("follow-key", FlagKind::kText, "", InValues(), "The key of --follow-cert."),
          Works("follow-user", FlagKind::kText, "", InValues(),
                "A user of the followed cluster with the root role."),
          Works("follow-password-file", FlagKind::kText, "", InValues(),
                "A file with the password of --follow-user."),
          Works("follow-read-only", FlagKind::kBool, "false", InValues(),
                "Only observe the followed cluster: refuse writes, lease renewals and promotions."),
          Works("follow-admit-anyone", FlagKind::kBool, "false", InValues(),
                "Serve clients without credentials although the followed cluster requires a "
                "certificate. They can then read and change all of its data."),
          Works("follow-check-interval", FlagKind::kDuration, "10m", InValues(),
                "How often the hashes of both clusters are compared. Each comparison makes every "
                "member of the followed cluster read its whole database."),
      },
      CheckFollowFlags,
  }
      .OnlySteleVariables();
}

FollowOptions FollowOptions::Of(const Options& options) {
  return {.urls = SplitList(FlagText(options, "follow")),
          .cacert = FlagText(options, "follow-cacert"),
          .cert = FlagText(options, "follow-cert"),
          .key = FlagText(options, "follow-key"),
          .user = FlagText(options, "follow-user"),
          .password_file = FlagText(options, "follow-password-file"),
          .check_interval = FlagDuration(options, "follow-check-interval"),
          .is_read_only = FlagBool(options, "follow-read-only"),
          .admits_anyone = FlagBool(options, "follow-admit-anyone")};
}

}  // namespace stele::server
