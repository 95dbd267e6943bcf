// Compose files in a temporary directory, as the project `p`.
#pragma once

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "src/fleet/compose/compose.h"

namespace stele::fleet {

inline constexpr char kWeb[] = "services:\n  web:\n    image: nginx\n";

class ComposeTest : public ::testing::Test {
 protected:
  void SetUp() override {
    std::string pattern = ::testing::TempDir() + "stele-compose-XXXXXX";
    ASSERT_NE(mkdtemp(pattern.data()), nullptr);
    directory_ = pattern;
    options_.path = directory_ + "/c.yaml";
    options_.project = "p";
  }
  void TearDown() override { std::filesystem::remove_all(directory_); }

  void Save(const std::string& name, const std::string& text) const {
    std::filesystem::create_directories(
        std::filesystem::path(directory_ + "/" + name).parent_path());
    std::ofstream(directory_ + "/" + name, std::ios::binary) << text;
  }

  absl::StatusOr<ComposeFile> Read(const std::string& text) const {
    Save("c.yaml", text);
    return ReadCompose(options_);
  }

  ComposeFile Accepted(const std::string& text) const {
    const absl::StatusOr<ComposeFile> file = Read(text);
    EXPECT_TRUE(file.ok()) << file.status();
    return file.value_or(ComposeFile{{JobRequest()}, {}});
  }

  // The container of a service with an image and `keys`.
  ContainerSpec Container(const std::string& keys) const {
    return Accepted(absl::StrCat(kWeb, "    ", keys, "\n")).jobs[0].spec.container;
  }

  Strings Errors(const std::string& text) const {
    return absl::StrSplit(
        absl::StrReplaceAll(Read(text).status().message(), {{directory_ + "/", ""}}), '\n');
  }

  Strings JobNames(const std::string& text) const {
    Strings names;
    for (const JobRequest& job : Accepted(text).jobs) names.push_back(job.name);
    return names;
  }

  std::string directory_;
  ComposeOptions options_;
};

}  // namespace stele::fleet
