#include "src/fleet/daemon/image_api.h"

#include <fcntl.h>
#include <httplib.h>

#include <memory>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "src/base/descriptor.h"
#include "src/client/boot_time.h"
#include "src/command/system/files.h"
#include "src/fleet/daemon/exec_api.h"
#include "src/fleet/engine/seeding.h"
#include "src/fleet/images/covered_files.h"
#include "src/fleet/model/data.h"
#include "src/fleet/model/log_ticket.h"

namespace stele::fleet {
namespace {

constexpr int kMaxImageStreams = 24;

void AnswerImageStatus(httplib::Response& response, const absl::Status& status) {
  const int code = absl::IsResourceExhausted(status) ? 507 : absl::IsUnknown(status) ? 500 : 400;
  Answer(response, status.ok() ? 200 : code, std::string(status.message()));
}

}  // namespace

bool ImageApi::IsFor(const httplib::Request& request) {
  return request.path.starts_with("/v1/images/");
}

bool ImageApi::OnHead(const std::string& secret, const httplib::Request& request,
                      httplib::Response& response) {
  const absl::StatusOr<Entry> ticket =
      secret.empty() ? Entry() : ReadEntry(client_, ImageTicketKey(secret));
  if (!ticket.ok()) {
    Answer(response, 503, "the agent cannot ask the store for permission");
  } else if (!ticket->value) {
    Answer(response, 403, "the ticket is not valid; send images with `stele fleet push`");
  } else if (request.method == "POST") {
    return false;
  } else if (streams_ >= kMaxImageStreams) {
    Answer(response, 429, "too many images are being transferred on this host");
  } else if (request.path == "/v1/images/provide") {
    ServeProvide(request, response);
  } else {
    ServeBlob(request.get_param_value("digest"), response);
  }
  return true;
}

void ImageApi::OnBody(const std::string& secret, const httplib::Request& request,
                      const std::string& body, httplib::Response& response) const {
  if (request.path == "/v1/images/missing") return ServeMissing(body, response);
  if (request.path == "/v1/images/covered") return ServeCovered(request, body, response);
  const std::string digest = request.get_param_value("digest");
  int64_t offset = 0;
  if (!IsDigest(digest) || !absl::SimpleAtoi(request.get_param_value("offset"), &offset)) {
    return Answer(response, 400, "the digest or the offset is missing");
  }
  const BlobStore& blobs = holder_.blobs();
  // The response to the last piece may have been lost.
  if (blobs.Has(digest)) return Answer(response, 200, "");
  const std::filesystem::path scratch = blobs.ScratchOf(Sha256Hex(secret), digest);
  absl::Status status = blobs.Append(scratch, offset, body);
  if (status.ok() && request.has_param("last")) status = blobs.Commit(scratch, digest);
  AnswerImageStatus(response, status);
}

void ImageApi::ServeMissing(const std::string& body, httplib::Response& response) const {
  const Json parts = Json::parse(body, nullptr, /*allow_exceptions=*/false);
  if (!parts.is_object()) return Answer(response, 400, "the body must be a JSON object");
  Strings missing;
  int64_t bytes = 0;
  for (const auto& [digest, size] : parts.items()) {
    if (!IsDigest(digest) || !size.is_number_unsigned() || size > int64_t{1} << 40) {
      return Answer(response, 400, "each part needs a digest and a size");
    }
    if (holder_.blobs().Has(digest)) continue;
    missing.push_back(digest);
    bytes += size.get<int64_t>();
  }
  const absl::Status room = missing.empty() ? absl::OkStatus() : holder_.blobs().CheckRoom(bytes);
  if (!room.ok()) return AnswerImageStatus(response, room);
  Answer(response, 200, JsonText(missing));
}

void ImageApi::ServeCovered(const httplib::Request& request, const std::string& body,
                            httplib::Response& response) const {
  const auto parse = [](const std::string& text) {
    StringMap map;
    FromJson(Json::parse(text, nullptr, /*allow_exceptions=*/false), map);
    return map;
  };
  const std::string name = request.get_param_value("volume");
  if (!IsOwnVolume(name) || IsStandIn(name)) {
    return Answer(response, 400, "no image fills this volume");
  }
  const absl::StatusOr<std::filesystem::path> place = volumes_.PlaceOf(name);
  const absl::StatusOr<FileTree> tree =
      place.ok() ? FileTree::Open(place->parent_path()) : place.status();
  if (!tree.ok()) return AnswerImageStatus(response, tree.status());
  const std::string list_file = place->string() + kSentSuffix;
  StringMap list = parse(ContentOf(list_file));
  std::string& entry = list["/i/" + request.get_param_value("job")];
  StringMap known = parse(entry);
  const auto present = [&](const std::string& path) {
    return FingerprintOf(tree->OpenFile(Below(place->filename(), path)).get());
  };
  const VolumeDifference difference = CompareWithBuild(parse(body), present, known);
  entry = JsonText(ToJson(known));
  const absl::Status written = WriteDurably(list_file, JsonText(ToJson(list)));
  if (!written.ok()) return AnswerImageStatus(response, written);
  Answer(response, 200, JsonText(ToJson(difference)));
}

void ImageApi::ServeBlob(const std::string& digest, httplib::Response& response) {
  const auto file = std::make_shared<Descriptor>(
      IsDigest(digest) ? open(holder_.blobs().PathOf(digest).c_str(), O_RDONLY | O_CLOEXEC) : -1);
  const off_t size = lseek(file->get(), 0, SEEK_END);
  if (size <= 0) return Answer(response, 404, "this host has no such part of an image");
  ++streams_;
  response.status = 200;
  response.set_content_provider(
      static_cast<size_t>(size), "application/gzip",
      [file](size_t offset, size_t /*length*/, httplib::DataSink& sink) {
        std::string piece(256 << 10, '\0');
        const ssize_t count =
            pread(file->get(), piece.data(), piece.size(), static_cast<off_t>(offset));
        return count > 0 && sink.write(piece.data(), static_cast<size_t>(count));
      },
      [this](bool /*success*/) { --streams_; });
}

void ImageApi::ServeProvide(const httplib::Request& request, httplib::Response& response) {
  const std::string id = request.get_param_value("id");
  if (!IsDigest(id)) return Answer(response, 400, "the ID must be 64 hexadecimal digits");
  ++streams_;
  response.status = 200;
  response.set_chunked_content_provider(
      "application/octet-stream",
      [this, id, from = request.get_param_value("from"), loads = request.has_param("load")](
          size_t /*offset*/, httplib::DataSink& sink) {
        const auto send = [&sink](FrameKind kind, const std::string& data) {
          const std::string frame = Frame(kind, data);
          return sink.write(frame.data(), frame.size());
        };
        Uptime report_at;
        const absl::Status status = holder_.Provide(
            id, from, loads, [&](const std::string& step, int64_t done, int64_t total) {
              if (client::BootTime() < report_at) return absl::OkStatus();
              report_at = client::BootTime() + absl::Milliseconds(500);
              const std::string text =
                  total == 0 ? step : absl::StrCat(step, ", ", 100 * done / total, "%");
              return send(FrameKind::kProgress, text) ? absl::OkStatus()
                                                      : absl::CancelledError("the client has left");
            });
        send(status.ok() ? FrameKind::kExitCode : FrameKind::kFailure,
             std::string(status.message()));
        sink.done();
        return true;
      },
      [this](bool /*success*/) { --streams_; });
}

}  // namespace stele::fleet
