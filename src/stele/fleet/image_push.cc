#include "src/stele/fleet/image_push.h"

#include <algorithm>
#include <tuple>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "src/base/status_macros.h"
#include "src/client/boot_time.h"
#include "src/command/exit_status.h"
#include "src/command/go_text.h"
#include "src/command/progress.h"
#include "src/fleet/images/copies.h"
#include "src/fleet/images/gzip_file.h"
#include "src/fleet/model/json_record.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/log_ticket.h"
#include "src/fleet/model/text.h"
#include "src/fleet/scheduler/succession.h"
#include "src/stele/fleet/fleet_access.h"

namespace stele::fleet {
namespace {

constexpr size_t kReceiversToTry = 3;

absl::Status PushFailure(const std::string& what, const Strings& failures) {
  return cli::Failure(cli::kExitError,
                      Printable(absl::StrCat("nothing has changed, because ", what, ": ",
                                             absl::StrJoin(failures, "; "))));
}

absl::StatusOr<std::string> PostTo(AgentClient& agent, const std::string& path,
                                   const std::string& body) {
  return agent.Call({path, body, kLongAgentSilence});
}

// An agent allows a request 10 s, and takes one on each connection. So the pieces follow the speed
// of the link.
class PartUpload {
 public:
  explicit PartUpload(AgentClient* agent) : agent_(*agent) {}

  absl::Status Send(const std::string& digest, const std::filesystem::path& file,
                    cli::Progress& progress) {
    path_ = "/v1/images/blob?digest=" + digest;
    offset_ = 0;
    absl::Status status = ReadPacked(
        file,
        [this](std::string_view bytes) {
          pending_.append(bytes);
          return pending_.size() > piece_bytes_ ? SendPiece() : absl::OkStatus();
        },
        [&progress](size_t bytes) { progress.Advance(static_cast<int64_t>(bytes)); });
    while (status.ok() && !pending_.empty()) status = SendPiece(/*may_end=*/true);
    return status;
  }

  size_t sent_bytes() const { return sent_bytes_; }

 private:
  absl::Status SendPiece(bool may_end = false) {
    constexpr size_t kSmallest = 32 << 10;
    for (int attempt = 1;; ++attempt) {
      const size_t size = std::min(pending_.size() - (may_end ? 0 : 1), piece_bytes_);
      const absl::Duration start = client::BootTime();
      absl::Status status =
          PostTo(agent_,
                 absl::StrCat(path_, "&offset=", offset_, size == pending_.size() ? "&last=1" : ""),
                 pending_.substr(0, size))
              .status();
      const absl::Duration took = client::BootTime() - start;
      if (!status.ok() || took > absl::Seconds(4)) {
        piece_bytes_ = std::max(piece_bytes_ / 4, kSmallest);
      } else if (took < absl::Seconds(1) && size == piece_bytes_) {
        piece_bytes_ = std::min(piece_bytes_ * 2, kMaxImagePiece);
      }
      if (absl::IsUnavailable(status) && attempt < 4) continue;
      pending_.erase(0, size);
      offset_ += size;
      sent_bytes_ += size;
      return status;
    }
  }

  AgentClient& agent_;
  std::string path_;
  std::string pending_;
  size_t offset_ = 0;
  size_t piece_bytes_ = 256 << 10;
  size_t sent_bytes_ = 0;
};

}  // namespace

ImagePush::ImagePush(cli::Session* session, const FleetState* state, Ticket ticket)
    : session_(session), state_(state), ticket_(std::move(ticket)) {}

absl::StatusOr<ImagePush> ImagePush::Begin(cli::Session& session, const FleetState& state) {
  absl::StatusOr<Ticket> ticket = WriteTicket(**session.client(), ImageTicketKey, "");
  if (absl::IsPermissionDenied(ticket.status())) {
    return cli::Failure(
        cli::kExitError,
        absl::StrCat("permission denied: sending images needs permission to write the prefix ",
                     kImagesPrefix));
  }
  if (!ticket.ok()) return cli::CallFailure(session, ticket.status());
  return ImagePush(&session, &state, *std::move(ticket));
}

// Those that have the last image of that name come first, because they have most layers.
std::vector<const Host*> ImagePush::ReceiversOf(const PushedImage& image) const {
  const auto last = state_->images.find(image.name);
  std::vector<const Host*> hosts = ImageHosts(*state_);
  std::ranges::stable_sort(hosts, std::greater(), [&](const Host* host) {
    const bool has_last = last != state_->images.end() && IsAmong(last->second.id, host->images);
    const auto is_first = [host](const auto& each) { return each.second == host->name; };
    return std::tuple(RunsOn(image.arch, host->arch), host->problem.empty(),
                      IsAmong(image.id, host->images), has_last,
                      std::ranges::any_of(first_holders_, is_first), !host->images.empty());
  });
  return hosts;
}

absl::Status ImagePush::Send(const ArchivedImage& image) {
  const PushedImage& record = image.record;
  const std::vector<const Host*> hosts = ReceiversOf(record);
  if (hosts.empty()) {
    return PushFailure("no host can take " + record.name,
                       {"each is down or drained, or has --http-listen off"});
  }
  if (!RunsOn(record.arch, hosts[0]->arch)) {
    return PushFailure(absl::StrCat(record.name, " is built for ", record.arch),
                       {absl::StrCat("no host runs that; build it for ", hosts[0]->arch,
                                     " with the service's `platform`, or with --platform")});
  }
  Strings failures;
  size_t copies = 0;
  for (const Host* host : hosts) {
    if (copies == kImageCopies || failures.size() == kReceiversToTry) break;
    if (copies == 0 && !RunsOn(record.arch, host->arch)) break;
    absl::Status status = copies == 0 ? SendTo(*host, image) : absl::OkStatus();
    // The first host shows that an engine takes it.
    if (status.ok()) status = Provide(*host, record, /*loads=*/copies == 0);
    if (!status.ok()) failures.push_back(absl::StrCat(host->name, ": ", status.message()));
    if (status.ok() && copies++ == 0) first_holders_[record.id] = host->name;
  }
  if (copies == 0) return PushFailure("no host takes " + record.name, failures);
  if (copies < std::min(kImageCopies, hosts.size())) {
    cli::Warn(Printable(
        absl::StrCat("only one host has ", record.name, ": ", absl::StrJoin(failures, "; "))));
  }
  return absl::OkStatus();
}

absl::Status ImagePush::SendTo(const Host& host, const ArchivedImage& image) const {
  STELE_TRY_ASSIGN(const auto agent, AgentClient::For(UrlOfAgent(*state_, host.name),
                                                      session_->flags(), ticket_.secret));
  agent->DetectDeadHost();
  Json sizes = Json::object();
  for (const auto& [digest, file] : image.parts) sizes[digest] = std::filesystem::file_size(file);
  STELE_TRY_ASSIGN(const std::string answer, PostTo(*agent, "/v1/images/missing", JsonText(sizes)));
  Strings missing;
  FromJson(Json::parse(answer, nullptr, /*allow_exceptions=*/false), missing);
  std::erase_if(missing, [&](const std::string& digest) { return !image.parts.contains(digest); });
  int64_t total = 0;
  for (const std::string& digest : missing) total += sizes[digest].get<int64_t>();
  cli::Progress progress("sending " + Printable(image.record.name), total,
                         cli::Progress::Unit::kBytes);
  PartUpload upload(agent.get());
  for (const std::string& digest : missing) {
    STELE_TRY(upload.Send(digest, image.parts.at(digest), progress));
  }
  progress.Clear();
  std::erase(missing, image.record.id);
  PrintStep(absl::StrCat(image.record.name, ": sent ", missing.size(), " of ",
                         image.parts.size() - 1, " layers (",
                         cli::FormatByteSize(upload.sent_bytes()), ") to ", host.name));
  return absl::OkStatus();
}

absl::Status ImagePush::Provide(const Host& host, const PushedImage& image, bool loads) {
  if (loaded_.contains({image.id, host.name})) return absl::OkStatus();
  STELE_TRY_ASSIGN(const auto agent, AgentClient::For(UrlOfAgent(*state_, host.name),
                                                      session_->flags(), ticket_.secret));
  agent->DetectDeadHost();
  absl::Duration speak_at = client::BootTime() + absl::Seconds(2);
  absl::Status status = agent->RunTransfer(
      [&](FrameKind /*kind*/, const std::string& text) {
        if (client::BootTime() >= speak_at) {
          speak_at = client::BootTime() + absl::Seconds(5);
          PrintStep(absl::StrCat(image.name, ": on ", host.name, ": ", Printable(text)));
        }
        return absl::OkStatus();
      },
      absl::StrCat("/v1/images/provide?id=", image.id, "&from=", first_holders_[image.id],
                   loads ? "&load=1" : ""));
  if (status.ok() && loads) loaded_.emplace(image.id, host.name);
  return status;
}

absl::Status ImagePush::Preload(const Job& job) {
  const ContainerSpec& spec = job.current.spec.container;
  for (const auto& [name, instance] : state_->instances) {
    const auto stored = state_->hosts.find(name.second);
    if (!instance.assignment || instance.assignment->job != job.name || instance.assignment->stop ||
        stored == state_->hosts.end() || !stored->second.host) {
      continue;
    }
    const Host& host = *stored->second.host;
    // The scheduler puts no new instance on these.
    if (!RunsOn(spec.image_arch, host.arch) || state_->drains.contains(host.name) ||
        !host.problem.empty() || host.url.empty()) {
      continue;
    }
    const absl::Status status = Provide(host, {spec.image, spec.image_id}, /*loads=*/true);
    if (status.ok()) continue;
    return PushFailure(absl::StrCat(host.name, " runs ", job.name, " and cannot take ", spec.image),
                       {absl::StrCat(status.message(), ". Fix that, or drain the host")});
  }
  return absl::OkStatus();
}

absl::StatusOr<VolumeDifference> ImagePush::Compare(const std::string& job, const Volume& volume,
                                                    const StringMap& files) const {
  STELE_TRY_ASSIGN(const auto agent, AgentClient::For(UrlOfAgent(*state_, volume.host),
                                                      session_->flags(), ticket_.secret));
  agent->DetectDeadHost();
  STELE_TRY_ASSIGN(
      const std::string answer,
      PostTo(*agent, absl::StrCat("/v1/images/covered?volume=", volume.name, "&job=", job),
             JsonText(ToJson(files))));
  VolumeDifference difference;
  const std::string problem = FromJson(Json::parse(answer, nullptr, false), difference);
  if (!problem.empty()) return absl::UnknownError("the response" + problem);
  return difference;
}

absl::Status ImagePush::CheckMayPublish(const std::vector<ArchivedImage>& images) const {
  Strings keys;
  for (const ArchivedImage& image : images) keys.push_back(ImageNameKey(image.record.name));
  return CheckMayWrite(*session_, keys);
}

absl::Status ImagePush::Publish(const std::vector<ArchivedImage>& images) const {
  for (const ArchivedImage& image : images) {
    const absl::StatusOr<Outcome> written =
        CommitFor(*session_, {{}, {{ImageNameKey(image.record.name), Encode(image.record)}}});
    if (!written.ok()) return written.status();
  }
  return absl::OkStatus();
}

}  // namespace stele::fleet
