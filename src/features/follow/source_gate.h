// Every call to the source passes here, and is refused unless source_rules.h allows it in the
// current phase. It owns the budget of snapshots. Any thread may use it.
#pragma once

#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "src/features/follow/source_rules.h"
#include "src/server/rpc/ports.h"
#include "src/server/runtime/clock.h"

namespace stele::server {

absl::Status ReadOnlyFollowerError();

class SourceGate final : public Source {
 public:
  // The pointers outlive this object.
  SourceGate(Source* source, Reader* reader, const Clock* clock, bool is_read_only)
      : source_(*source), reader_(*reader), clock_(*clock), is_read_only_(is_read_only) {}

  bool is_read_only() const { return is_read_only_; }

  void Call(SourceCall call, Done done) override;
  absl::StatusOr<std::unique_ptr<SourceCopy>> Copy(const Progress& progress) override;

  // These only read.
  const std::vector<std::string>& endpoints() const override { return source_.endpoints(); }
  SourceLogin Login() const override { return source_.Login(); }
  std::unique_ptr<SourceStream> Watch(std::string request) override {
    return source_.Watch(std::move(request));
  }
  absl::StatusOr<std::string> MetricsPage(int endpoint, absl::Duration timeout) override {
    return source_.MetricsPage(endpoint, timeout);
  }
  bool AnswersWithoutCertificate() override { return source_.AnswersWithoutCertificate(); }
  void Stop() override { source_.Stop(); }

 private:
  Source& source_;
  Reader& reader_;
  const Clock& clock_;
  const bool is_read_only_;
  std::mutex mutex_;
  SnapshotBudget budget_;   // guarded by mutex_
  absl::Status last_copy_;  // the same
};

}  // namespace stele::server
