// With --adopt, the flags for URLs, TLS and the initial cluster describe how the member ran before.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "proto/command.pb.h"
#include "src/base/pki/address.h"
#include "src/server/flags/options.h"

namespace stele::server {

// A member needs a quorum of the others to get the CAs, so one of two voters would wait for ever.
// A refused start would keep that cluster down too, so this logs an error and removes --adopt.
void DeclineAdoptionOfTwo(Options* options);

// Removes those flags. Returns the hosts of --advertise-client-urls, for the member's certificate.
std::vector<std::string> DropFormerFlags(Options* options);

// The member's own entry in the member table of its data directory.
absl::StatusOr<stelepb::MemberRecord> FindAdoptingMember(const Options& former);

// The address that keeps the member's peer port where the other members expect it.
absl::StatusOr<pki::Address> AddressForAdoption(const Options& former,
                                                const stelepb::MemberRecord& member);

// Keeps the member's peer URL, and has its peer port also accept the former transport.
void KeepFormerPeerPort(Options former, const stelepb::MemberRecord& member, Options* options);

}  // namespace stele::server
