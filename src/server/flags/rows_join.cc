// The flags with which a member finds or starts its cluster by itself.
#include "src/server/flags/flag_table.h"

namespace stele::server {

FlagGroup JoinFlags() {
  FlagGroup group = {
      "Joining (in the environment only as STELE_*)",
      {
          Works(
              "init", FlagKind::kBool, "false", &Options::init,
              "Start a cluster with new CAs, mutual TLS and authentication. With --join, only the "
              "first host of that list does so, once all others answer that they have no data."),
          Works(
              "join", FlagKind::kTexts, "", &Options::join,
              "Join the cluster of the members at these addresses, HOST[:PORT]. A member that has "
              "moved also looks for the others there."),
          Works("adopt", FlagKind::kBool, "false", &Options::adopt,
                "With --init or --join, and the member's former flags: move an existing cluster to "
                "managed TLS, one member at a time."),
          Works("join-token-file", FlagKind::kText, "", &Options::join_token_file,
                "A file with the token that `stele member invite` printed."),
          Works("advertise", FlagKind::kText, "", &Options::advertise,
                "With --init or --join: this member's address, HOST[:PORT]. Clients use PORT "
                "(2379), peers PORT+1, and joining hosts PORT+3. Empty: the address of the last "
                "start, or the one from which --join is reached."),
          Works("cert-lifetime", FlagKind::kDuration, "2160h", &Options::cert_lifetime,
                "With --init: how long the certificates of members and agents are valid."),
          Works("replicas", FlagKind::kUint32, "0", &Options::replicas,
                "The size of the StatefulSet that this member is a pod of. Without data it joins "
                "the other pods, whose peer URLs differ from its own only in the ordinal."),
          Works("force-new-cluster-on", FlagKind::kText, "", &Options::force_new_cluster_on,
                "With --replicas: --force-new-cluster for the pod with this --name, unless the "
                "other pods have a leader."),
          Works("initial-root-password-file", FlagKind::kText, "",
                &Options::initial_root_password_file,
                "Before the cluster first serves clients, add the user root with the password in "
                "this file and enable authentication."),
          Works("declared-dir", FlagKind::kText, "", &Options::declared_dir,
                "Where the Helm chart mounts its ConfigMap. The member follows the chart's size "
                "and changes of --initial-root-password-file, and reports what else differs."),
          Works("zone", FlagKind::kText, "", &Options::zone,
                "This member's failure domain. A spare in the same zone is the first choice to "
                "replace it."),
          Works("never-lead", FlagKind::kBool, "false", &Options::never_lead,
                "Hand leadership to another voter as soon as one has caught up."),
      },
  };
  for (FlagRow& row : group.rows) row = row.OnlySteleVariable();
  return group;
}

}  // namespace stele::server
