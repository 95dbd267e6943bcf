// The flags with which a cluster follows another.
#include "src/server/flags/flag_table.h"

namespace stele::server {

FlagGroup FollowFlags() {
  FlagGroup group = {
      "Following etcd or Stele (in the environment only as STELE_*)",
      {
          Works("follow", FlagKind::kUrls, "", &Options::follow,
                "Keep a copy of the cluster with these client URLs, and pass writes on to it until "
                "`stele follow promote`. List all of its members."),
          Works("follow-cacert", FlagKind::kText, "", &Options::follow_cacert,
                "The CAs of the followed cluster. Empty: the system's."),
          Works("follow-cert", FlagKind::kText, "", &Options::follow_cert,
                "The client certificate for the followed cluster."),
          Works("follow-key", FlagKind::kText, "", &Options::follow_key,
                "The key of --follow-cert."),
          Works("follow-user", FlagKind::kText, "", &Options::follow_user,
                "A user of the followed cluster with the root role."),
          Works("follow-password-file", FlagKind::kText, "", &Options::follow_password_file,
                "A file with the password of --follow-user."),
          Works("follow-read-only", FlagKind::kBool, "false", &Options::follow_read_only,
                "Only observe the followed cluster: refuse writes, lease renewals and promotions."),
          Works("follow-admit-anyone", FlagKind::kBool, "false", &Options::follow_admit_anyone,
                "Serve clients without credentials although the followed cluster requires a "
                "certificate. They can then read and change all of its data."),
          Works("follow-check-interval", FlagKind::kDuration, "10m",
                &Options::follow_check_interval,
                "How often the hashes of both clusters are compared. Each comparison makes every "
                "member of the followed cluster read its whole database."),
      },
  };
  for (FlagRow& row : group.rows) row = row.OnlySteleVariable();
  return group;
}

}  // namespace stele::server
