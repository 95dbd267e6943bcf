// stele backup get and history, which need no cluster.
#include <algorithm>
#include <iostream>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/command/printer.h"
#include "src/features/backup/archive/source_time.h"
#include "src/stele/backup/commands.h"
#include "src/stele/backup/scratch_store.h"
#include "src/stele/config/command_parts.h"
#include "src/stele/config/commands.h"
#include "src/storage/state_machine/refound.h"

namespace stele::backup {
namespace {

using Purpose = archive::ArchiveChain::Purpose;
using Kind = archive::Point::Kind;

struct PastFlags {
  void Register(cli::FlagSet& flags) {
    keys.Register(flags);
    flags.Add("archive-id", &archive_id, "Which archive at the URL (default: production's)");
    access.Register(flags);
  }

  absl::StatusOr<archive::ArchiveChain> Open(const std::string& url) const {
    STELE_TRY_ASSIGN(const archive::Inventory inventory, cli::ReadInventory(url, access));
    return cli::ChooseLine(inventory, archive_id);
  }

  history::KeyArgument keys;
  std::string archive_id;
  cli::ArchiveFlags access;
};

class PastGetCommand {
 public:
  void Register(cli::FlagSet& flags) {
    flags.Add("at", &at_, "`latest`, a revision or a time");
    flags.Add("keys-only", &keys_only_, "Get only the keys");
    flags.Add("print-value-only", &values_only_, "Print only the values");
    past_.Register(flags);
  }

  absl::Status Run(cli::Session& session, const std::string& url,
                   const cli::Arguments& arguments) const {
    STELE_TRY_ASSIGN(const client::KeyRange range, past_.keys.Range(arguments));
    STELE_TRY_ASSIGN(const archive::Point point, cli::ParseArchivePoint(at_, "--at"));
    STELE_TRY_ASSIGN(archive::ArchiveChain line, past_.Open(url));
    STELE_TRY_ASSIGN(const archive::ReplayPlan plan, line.Plan(point, Purpose::kRead));
    ScratchStore scratch;
    STELE_TRY_ASSIGN(archive::Replay* const replay,
                     scratch.Build(plan, /*removes_compacted=*/true));
    etcdserverpb::RangeRequest request;
    request.set_key(range.key);
    request.set_range_end(range.end);
    request.set_keys_only(keys_only_);
    request.set_revision(point.kind == Kind::kRevision ? point.value : replay->position().revision);
    etcdserverpb::RangeResponse response;
    STELE_TRY(replay->View()->Range(request, &response));
    response.mutable_header()->set_revision(request.revision());
    cli::Session::Write(session.MakePrinter(values_only_)->Range(response));
    return absl::OkStatus();
  }

 private:
  PastFlags past_;
  std::string at_ = "latest";
  bool keys_only_ = false;
  bool values_only_ = false;
};

class PastHistoryCommand {
 public:
  void Register(cli::FlagSet& flags) {
    flags.Add("since", &since_, "Only changes after this revision or time, such as 1h");
    flags.Add("limit", &limit_, "The most changes to show; 0 for all");
    flags.Add("diff", &shows_diffs_, "Show each change as a diff");
    view_.Register(flags);
    past_.Register(flags);
  }

  absl::Status Run(cli::Session& session, const std::string& url, const cli::Arguments& arguments) {
    STELE_TRY_ASSIGN(const client::KeyRange range, past_.keys.Range(arguments));
    STELE_TRY_ASSIGN(const values::ViewOptions view, view_.Options());
    STELE_TRY_ASSIGN(const auto since,
                     cli::ParseArchivePoint(since_.empty() ? "1" : since_, "--since"));
    if (since.kind != Kind::kRevision && since.kind != Kind::kTime) {
      return cli::Failure(cli::kExitBadArguments, "--since: expected a revision or a time");
    }
    STELE_TRY_ASSIGN(archive::ArchiveChain line, past_.Open(url));
    stelepb::HistoryRequest request;
    request.set_key(range.key);
    request.set_range_end(range.end);
    request.set_with_values(true);
    if (since.kind == Kind::kTime) request.set_since_ms(since.value + 1);
    absl::Status status = Collect(&line, request, since.kind == Kind::kTime ? 1 : since.value);
    history::PrintChanges(changes_, session.format() == cli::Format::kJson, shows_diffs_, view);
    if (IsFull()) std::cerr << "There may be older changes; --limit 0 shows all.\n";
    if (changes_.empty() && status.ok()) std::cerr << "No changes.\n";
    return status;
  }

 private:
  bool IsFull() const { return limit_ > 0 && std::ssize(changes_) >= limit_; }

  // Goes back one checkpoint at a time, down to the revision `after`.
  absl::Status Collect(archive::ArchiveChain* line, stelepb::HistoryRequest request,
                       std::int64_t after) {
    ScratchStore scratch;
    for (std::int64_t newest = line->newest().catalog.Newest().revision;
         newest > after && !IsFull();) {
      const auto plan = line->Plan({Kind::kRevision, newest}, Purpose::kListChanges);
      if (absl::IsNotFound(plan.status())) {
        std::cerr << "The archive has no history up to revision " << newest << ".\n";
        break;
      }
      if (!plan.ok()) return plan.status();
      STELE_TRY_ASSIGN(const auto replay, scratch.Build(*plan, /*removes_compacted=*/false));
      STELE_TRY_ASSIGN(const auto past, replay->UncompactedView());
      const std::int64_t last = std::min(plan->point.value, past->current_revision());
      if (last < newest && newest - last < storage::kRevisionBump) {
        cli::Warn(absl::StrCat("the archive lacks revisions ", last + 1, " to ", newest));
      }
      if (past->compact_revision() >= newest) break;  // the first copy of a followed cluster
      newest = past->compact_revision();
      request.set_min_revision(std::max(after, newest) + 1);
      request.set_max_revision(last);
      STELE_TRY(ReadPages(*past, request));
      stelepb::RevisionAtResponse since;
      if (request.since_ms() > 0 && past->RevisionAt(request.since_ms() - 1, &since).ok() &&
          since.outcome() == stelepb::RevisionAtResponse::FOUND) {
        break;
      }
    }
    return absl::OkStatus();
  }

  absl::Status ReadPages(const storage::ReadView& past, stelepb::HistoryRequest request) {
    do {
      request.set_limit(limit_ <= 0 ? 1000 : limit_ - std::ssize(changes_));
      stelepb::HistoryResponse page;
      STELE_TRY(past.ReadChangeLog(request, &page));
      const std::string note = archive::LateChangesNote(past.follow().plan(), page);
      if (!note.empty()) std::cerr << note << "\n";
      changes_.insert(changes_.end(), page.changes().begin(), page.changes().end());
      request.set_page(page.next_page());
    } while (!request.page().empty() && !IsFull());
    return absl::OkStatus();
  }

  PastFlags past_;
  history::ViewFlags view_;
  std::string since_;
  std::int64_t limit_ = 100;
  bool shows_diffs_ = false;
  std::vector<stelepb::Change> changes_;
};

}  // namespace

cli::Runner PrepareGet(cli::FlagSet& flags) { return PrepareForUrl<PastGetCommand>(flags); }
cli::Runner PrepareHistory(cli::FlagSet& flags) { return PrepareForUrl<PastHistoryCommand>(flags); }

}  // namespace stele::backup
