#include "src/fleet/model/exec.h"

#include "src/fleet/model/json_record.h"

namespace stele::fleet {

template <typename Visitor>
void Fields(Visitor& field, ExecRequest& request) {
  field("job", request.job);
  field("instance", request.instance);
  field("command", request.command);
  field("user", request.user);
  field("has_input", request.has_input);
  field("has_terminal", request.has_terminal);
}

std::string Encode(const ExecRequest& request) { return EncodeRecord(request); }

absl::StatusOr<ExecRequest> DecodeExecRequest(std::string_view text) {
  return DecodeRecord<ExecRequest>(text);
}

std::string Frame(FrameKind kind, std::string_view data) {
  std::string frame = {static_cast<char>(kind), 0, 0, 0};
  for (const unsigned shift : {24U, 16U, 8U, 0U}) frame += static_cast<char>(data.size() >> shift);
  return frame.append(data);
}

std::optional<std::pair<FrameKind, std::string>> TakeFrame(std::string& bytes) {
  constexpr size_t kHeaderSize = 8;
  if (bytes.size() < kHeaderSize) return std::nullopt;
  size_t size = 0;
  for (const char byte : bytes.substr(4, 4)) size = size << 8U | static_cast<unsigned char>(byte);
  if (bytes.size() < kHeaderSize + size) return std::nullopt;
  std::pair frame(static_cast<FrameKind>(bytes[0]), bytes.substr(kHeaderSize, size));
  bytes.erase(0, kHeaderSize + size);
  return frame;
}

}  // namespace stele::fleet
