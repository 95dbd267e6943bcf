// Every target in an ordinary build: with the committed inputs, so that what once was wrong stays
// right, and with as many made of them as it takes to find what is easily found.
//
// STELE_FUZZ_RUNS and STELE_FUZZ_SEED ask for more and for others. docs/testing/simulation.md.
#include <cstdlib>
#include <ostream>
#include <string>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "google/protobuf/stubs/logging.h"
#include "gtest/gtest.h"
#include "src/base/absl_view.h"
#include "tests/fuzz/corpus.h"
#include "tests/fuzz/fuzz_target.h"
#include "tests/fuzz/mutations.h"
#include "tests/fuzz/running_input.h"

namespace stele::fuzz {

// For the names of the tests.
void PrintTo(const Target& target, std::ostream* out) { *out << target.name; }

namespace {

#if defined(STELE_SLOW_CHECKS) || defined(__SANITIZE_THREAD__)
constexpr std::uint64_t kRuns = 10'000;  // that build is many times as slow
#else
constexpr std::uint64_t kRuns = 200'000;
#endif
// Those of libFuzzer's are larger; here every byte is paid for, and few would change anything.
constexpr std::size_t kBytesMax = 256;

std::uint64_t Setting(const char* name, std::uint64_t value) {
  const char* text = std::getenv(name);  // NOLINT(concurrency-mt-unsafe)
  if (text != nullptr) {
    EXPECT_TRUE(absl::SimpleAtoi(text, &value)) << name << "=" << text;
  }
  return value;
}

class TargetTest : public ::testing::TestWithParam<Target> {
 protected:
  static void SetUpTestSuite() {
    WatchRunningInput();
    google::protobuf::SetLogHandler(nullptr);  // complains of every message that is none
  }
  void TearDown() override { SetRunningInput({}); }

  static void Run(const RunningInput& input) {
    SetRunningInput(input);
    GetParam().run(input.bytes);
  }
};

TEST_P(TargetTest, CommittedInputs) {
  const std::string origin = absl::StrCat(server::ToAbsl(GetParam().name), ".txt, line");
  for (const CorpusInput& input : ReadCorpus(GetParam().name)) {
    Run({origin, input.line, input.bytes});
  }
}

TEST_P(TargetTest, ChangedInputs) {
  std::vector<std::string> corpus;
  for (CorpusInput& input : ReadCorpus(GetParam().name)) corpus.push_back(std::move(input.bytes));
  const Mutations mutations(std::move(corpus), kBytesMax);
  const std::uint64_t seed = Setting("STELE_FUZZ_SEED", 1);
  const std::uint64_t runs = Setting("STELE_FUZZ_RUNS", kRuns);
  const std::string origin =
      absl::StrCat(server::ToAbsl(GetParam().name), ", STELE_FUZZ_SEED=", seed, ", run");
  std::string input;
  for (std::uint64_t run = 1; run <= runs; ++run) {
    mutations.Make(sim::RandomStream(seed, GetParam().name, run), &input);
    Run({origin, run, input});
  }
}

// Else a failure of the build server's would say nothing.
TEST(RunningInputDeathTest, IsWrittenAsALineWhenItEndsTheProcess) {
  WatchRunningInput();
  SetRunningInput({"wal, run", 7, "a\n#"});
  EXPECT_DEATH(std::abort(), "wal, run 7; as a line of its corpus:\na\\\\n\\\\043\n");
  SetRunningInput({});
}

INSTANTIATE_TEST_SUITE_P(Fuzz, TargetTest, ::testing::ValuesIn(Targets()),
                         [](const auto& each) { return std::string(each.param.name); });

}  // namespace
}  // namespace stele::fuzz
