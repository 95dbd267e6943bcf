// Puts TLS on the connections of one port, or of one kind of links. Every listener and every dialer
// of the member is made here, so none can lack what another has.
//
// The files are looked at for every connection: one made after a change uses what is there now.
// What cannot be used is said once in the log, and what was there before stays in force.
//
// Thread-safe.
#pragma once

#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/server/front/byte_stream.h"
#include "src/server/runtime/log_pace.h"
#include "src/server/tls/tls_context.h"
#include "src/server/tls/tls_policy.h"
#include "src/server/tls/watched_files.h"

namespace stele::server {

class TlsLayer final : public StreamLayer {
 public:
  // Reads the files. The error is one line that begins with the flag.
  static absl::StatusOr<std::shared_ptr<TlsLayer>> Open(TlsPolicy policy, TlsRole role);

  std::unique_ptr<ByteStream> Wrap(std::unique_ptr<ByteStream> lower,
                                   const std::string& other) override;

  // When the certificate that is shown now ends; never, if there is none.
  absl::Time CertificateEnd();

 private:
  TlsLayer(TlsPolicy policy, TlsRole role);

  absl::Status Load();
  TlsFileBytes FileBytes() const;
  std::shared_ptr<const TlsContext> Current();

  const TlsPolicy policy_;
  const TlsRole role_;
  const std::shared_ptr<LogPace> failures_ = std::make_shared<LogPace>();  // of handshakes
  std::mutex mutex_;                                                       // guards what follows
  std::vector<const TlsFile*> given_;
  WatchedFiles files_;                         // in the order of given_
  std::shared_ptr<const TlsContext> current_;  // null until it is needed, where that is no risk
};

}  // namespace stele::server
