// How the reason for a change travels from a client to a member: as metadata of Stele.Commit.
#pragma once

#include <cstddef>

namespace stele {

inline constexpr char kChangeMessageHeader[] = "stele-message-bin";
inline constexpr std::size_t kChangeMessageBytesMax = 1024;

}  // namespace stele
