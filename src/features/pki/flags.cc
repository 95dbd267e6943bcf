#include "src/features/pki/flags.h"

namespace stele::server {

FlagGroup JoinFlags() {
  return FlagGroup{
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
          Works("initial-root-password-file", FlagKind::kText, "",
                &Options::initial_root_password_file,
                "Before the cluster first serves clients, add the user root with the password in "
                "this file and enable authentication."),
      },
  }
      .OnlySteleVariables();
}

}  // namespace stele::server
