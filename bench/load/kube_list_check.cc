#include "bench/load/kube_list_check.h"

#include "bench/load/message_reader.h"
#include "fmt/format.h"

namespace stele::load {
namespace {

// `next` is the object that the message must start with, and is moved past the message.
absl::Status CheckListMessage(const KubeObjects& objects, ListForm form, std::string_view message,
                              std::size_t* next) {
  etcdserverpb::RangeStreamResponse piece;
  const int bytes = static_cast<int>(message.size());
  const bool parsed = form == ListForm::kStream
                          ? piece.ParseFromArray(message.data(), bytes)
                          : piece.mutable_range_response()->ParseFromArray(message.data(), bytes);
  if (!parsed) return absl::DataLossError("a response cannot be parsed");
  const etcdserverpb::RangeResponse& range = piece.range_response();
  const std::size_t first = *next;
  for (const mvccpb::KeyValue& found : range.kvs()) {
    if (*next == objects.size()) {
      return absl::DataLossError(fmt::format("the list has more than {} objects", objects.size()));
    }
    if (absl::Status status = objects.Check((*next)++, found); !status.ok()) return status;
  }
  const bool more = *next < objects.size();
  if (form == ListForm::kStream && more) return absl::OkStatus();  // the last piece has the count
  const std::size_t count = objects.size() - (form == ListForm::kPages ? first : 0);
  if (range.count() == static_cast<std::int64_t>(count) && range.more() == more) {
    return absl::OkStatus();
  }
  return absl::DataLossError(fmt::format("a response has count={} and more={} instead of {} and {}",
                                         range.count(), range.more(), count, more));
}

}  // namespace

absl::Status CheckKubeList(const KubeObjects& objects, ListForm form, std::string_view framed) {
  absl::Status status;
  std::size_t next = 0;
  MessageReader().Feed(framed, [&](std::string_view message) {
    status = CheckListMessage(objects, form, message, &next);
    return status.ok();
  });
  if (!status.ok() || next == objects.size()) return status;
  return absl::DataLossError(fmt::format("the list has {} of {} objects", next, objects.size()));
}

}  // namespace stele::load
