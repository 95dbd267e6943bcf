#include "tests/process/harness/restored_members.h"

#include <absl/strings/match.h>
#include <absl/strings/str_cat.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <csignal>
#include <utility>

#include "src/raft/check.h"
#include "tests/process/harness/stele_command.h"

namespace stele::process {
namespace {

constexpr absl::Duration kPatience = absl::Seconds(30);
constexpr char kReady[] = "ready to serve client requests";

}  // namespace

std::string ValueOf(const std::vector<std::string>& arguments, const std::string& flag) {
  const auto found = std::ranges::find(arguments, flag);
  STELE_CHECK(found != arguments.end() && found + 1 != arguments.end());
  return *(found + 1);
}

RestoredMembers::RestoredMembers(Cluster* cluster, const std::string& backup, std::string tag,
                                 const std::vector<std::string>& restore_flags)
    : cluster_(cluster),
      tag_(std::move(tag)),
      processes_(static_cast<std::size_t>(cluster->size())) {
  for (int member = 0; member < cluster->size(); ++member) {
    const std::vector<std::string> told = cluster->Arguments(member);
    std::vector<std::string> words{"snapshot", "restore", backup, "--data-dir", data_dir(member)};
    for (const char* flag : {"--name", "--initial-cluster", "--initial-cluster-token",
                             "--initial-advertise-peer-urls"}) {
      words.emplace_back(flag);
      words.push_back(ValueOf(told, flag));
    }
    words.insert(words.end(), restore_flags.begin(), restore_flags.end());
    Stele({"127.0.0.1:1"}, words);
  }
}

std::string RestoredMembers::data_dir(int member) const {
  return absl::StrCat(cluster_->directory().string(), "/", tag_, "-", member);
}

void RestoredMembers::Start(int member, const std::vector<std::string>& more_flags) {
  std::vector<std::string> arguments = cluster_->Arguments(member);
  *(std::ranges::find(arguments, "--data-dir") + 1) = data_dir(member);
  arguments.insert(arguments.end(), more_flags.begin(), more_flags.end());
  processes_[Index(member)] =
      std::make_unique<ServerProcess>(ServerBinary(), arguments, data_dir(member) + ".log");
}

void RestoredMembers::Kill(int member) {
  processes_[Index(member)]->Signal(SIGKILL);
  EXPECT_EQ(processes_[Index(member)]->WaitForExit(kPatience), 128 + SIGKILL);
}

bool RestoredMembers::SaysItServes(int member) const {
  return absl::StrContains(Output(member), kReady);
}

void RestoredMembers::WaitUntilServing(int member) {
  cluster_->WaitUntilServing(member, *processes_[Index(member)]);
}

}  // namespace stele::process
