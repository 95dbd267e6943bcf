#include "src/fleet/daemon/volume_api.h"

#include <httplib.h>

#include "absl/strings/numbers.h"
#include "src/fleet/daemon/exec_api.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/log_ticket.h"
#include "src/fleet/model/records.h"
#include "src/fleet/transfer/operations.h"

namespace stele::fleet {
namespace {

void AnswerStatus(httplib::Response& response, const absl::Status& status) {
  Answer(response,
         status.ok()                        ? 200
         : absl::IsPermissionDenied(status) ? 403
                                            : 503,
         std::string(status.message()));
}

}  // namespace

void ServeTransfer(const TransferContext& context, const std::string& secret,
                   httplib::Response& response) {
  const absl::StatusOr<Transfer> transfer = TransferOf(context, secret);
  if (!transfer.ok()) return AnswerStatus(response, transfer.status());
  response.status = 200;
  response.set_chunked_content_provider(
      "application/octet-stream",
      [&context, secret, transfer](size_t /*offset*/, httplib::DataSink& sink) {
        PerformTransfer(context, secret, *transfer, [&sink](const std::string& bytes) {
          return sink.write(bytes.data(), bytes.size());
        });
        sink.done();
        return true;
      });
}

void ServeUpload(const TransferContext& context, const std::string& secret,
                 const std::string& offset, const std::string& body, httplib::Response& response) {
  int64_t number = 0;
  if (!absl::SimpleAtoi(offset, &number)) return Answer(response, 400, "the offset is missing");
  AnswerStatus(response, TakeUpload(context, secret, number, body));
}

void ServeImageDigest(const TransferContext& context, const std::string& secret,
                      const std::string& job, httplib::Response& response) {
  const auto value = [&context](const std::string& key) {
    return ReadEntry(context.client, key).value_or(Entry()).value;
  };
  if (!value(LogTicketKey(job, secret))) return Answer(response, 403, "the ticket is not valid");
  const absl::StatusOr<Job> record = DecodeJob(job, value(JobKey(job)).value_or(""));
  if (!record.ok()) return AnswerStatus(response, record.status());
  const absl::StatusOr<Image> image = context.docker.images().Get(
      {.host = context.host, .id = "", .job = job, .container = record->current.spec.container});
  if (!image.ok()) return AnswerStatus(response, image.status());
  Answer(response, 200, image->reference);
}

}  // namespace stele::fleet
