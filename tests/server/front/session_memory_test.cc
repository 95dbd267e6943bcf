#include "src/server/front/session_memory.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstring>
#include <deque>
#include <fstream>
#include <set>
#include <string>

namespace stele::server {
namespace {

constexpr std::size_t kFrameBytes = 16394;

bool IsZero(const void* block, std::size_t bytes) {
  const char* const begin = static_cast<const char*>(block);
  return std::all_of(begin, begin + bytes, [](char byte) { return byte == 0; });
}

TEST(SessionMemoryTest, SessionAndBeginningOfItsFrameBufferShareAPage) {
  SessionMemory memory;
  SessionMemory::Slab slab(&memory);
  const nghttp2_mem functions = slab.functions();
  auto* const session = static_cast<char*>(functions.calloc(1, 2928, functions.mem_user_data));
  functions.malloc(1024, functions.mem_user_data);
  functions.calloc(256, 16, functions.mem_user_data);
  auto* const frames =
      static_cast<char*>(functions.realloc(nullptr, kFrameBytes, functions.mem_user_data));
  EXPECT_EQ(frames, session + 2928);
}

TEST(SessionMemoryTest, NextSessionFindsZeros) {
  SessionMemory memory;
  std::set<void*> blocks;
  for (int i = 0; i < 300; ++i) {
    SessionMemory::Slab slab(&memory);
    const nghttp2_mem functions = slab.functions();
    void* const block = functions.calloc(1, 2928, functions.mem_user_data);
    EXPECT_TRUE(IsZero(block, 2928));
    std::memset(block, 1, 2928);
    blocks.insert(block);
  }
  EXPECT_LT(blocks.size(), 100U);  // that of one that has gone serves another
}

// Memory that this process has for itself, in bytes.
std::size_t OwnMemory() {
  std::ifstream status("/proc/self/status");
  std::string word;
  while (status >> word) {
    std::size_t kibibytes = 0;
    if (word == "RssAnon:" && status >> kibibytes) return kibibytes << 10U;
  }
  ADD_FAILURE() << "no RssAnon";
  return 0;
}

TEST(SessionMemoryTest, WhatIsOnlyReadTakesNoMemory) {
#ifdef __SANITIZE_THREAD__
  GTEST_SKIP() << "the thread sanitizer allocates memory for every read";
#endif
  constexpr std::size_t kSessions = 1000;
  constexpr std::size_t kTableBytes = 4096;
  SessionMemory memory;
  std::deque<SessionMemory::Slab> slabs;
  const std::size_t before = OwnMemory();
  for (std::size_t i = 0; i < kSessions; ++i) {
    const nghttp2_mem functions = slabs.emplace_back(&memory).functions();
    void* const session = functions.calloc(1, 2928, functions.mem_user_data);
    std::memset(session, 1, 2928);
    EXPECT_TRUE(IsZero(functions.calloc(1, kTableBytes, functions.mem_user_data), kTableBytes));
  }
  // A page for each of the sessions, and something for the deque.
  EXPECT_LT(OwnMemory() - before, kSessions * 4096 * 3 / 2);
}

TEST(SessionMemoryTest, WhatDoesNotFitComesFromElsewhereAndKeepsItsBytes) {
  SessionMemory memory;
  SessionMemory::Slab slab(&memory);
  const nghttp2_mem functions = slab.functions();
  void* const user = functions.mem_user_data;
  auto* const frames = static_cast<char*>(functions.malloc(kFrameBytes, user));
  std::memset(frames, 7, kFrameBytes);
  auto* const more = static_cast<char*>(functions.realloc(frames, 4 * kFrameBytes, user));
  ASSERT_NE(more, frames);
  EXPECT_EQ(std::count(more, more + kFrameBytes, 7), kFrameBytes);
  void* const other = functions.malloc(kFrameBytes, user);
  functions.free(functions.realloc(other, 100, user), user);
  functions.free(more, user);
  functions.free(frames, user);
  functions.free(nullptr, user);
}

}  // namespace
}  // namespace stele::server
