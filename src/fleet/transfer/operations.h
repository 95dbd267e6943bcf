// What an agent does for a Transfer. New data only goes to a stage (volume_disk.h). It takes effect
// when the command writes the volume's record, so an interruption before that changes nothing.
//
// The frames of the response:
//   kProgress  `DONE TOTAL STEP`
//   kOutput    the result; for kSend, the number of a volume in one byte and a TreeMessage
//   kStarted   the copy has caught up, and the command is to set Transfer::holds at the sender
#pragma once

#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "src/fleet/transfer/transfer_context.h"

namespace stele::fleet {

// The transfer of the ticket with this secret. PermissionDenied if there is none.
absl::StatusOr<Transfer> TransferOf(const TransferContext& context, const std::string& secret);

// `write` returns false when the client is gone. The work also ends when the ticket does.
void PerformTransfer(const TransferContext& context, const std::string& secret,
                     const Transfer& transfer,
                     const std::function<bool(const std::string&)>& write);

// Stores a piece of the archive for a later kImport.
absl::Status TakeUpload(const TransferContext& context, const std::string& secret, int64_t offset,
                        const std::string& bytes);

}  // namespace stele::fleet
