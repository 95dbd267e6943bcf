// A ByteStream as OpenSSL's source and sink of bytes.
#pragma once

#include <string>

#include "src/base/openssl_types.h"
#include "src/server/front/byte_stream.h"
#include "src/server/tls/record_queue.h"

namespace stele::server {

// What OpenSSL cannot tell: how the stream below it ended. Outlives the BIO.
struct StreamBioState {
  ByteStream* stream = nullptr;
  bool ended = false;  // the other side sends no more
  bool broken = false;
  bool got_bytes = false;
  std::string gathered = {};  // read from the stream, and not yet by OpenSSL
  // While set, OpenSSL's output is collected in `queue`. So it is while the queue is not empty.
  bool queues = false;
  RecordQueue queue = {};
  // While set, the read after a short one is not made: it would find nothing.
  bool skips_empty_reads = false;
  bool drained = false;  // the last read was such a short one
};

// Reads ahead of OpenSSL. False: what has come is the beginning of a record of a handshake, whose
// rest may follow. Anything else, an end or an error too, is for OpenSSL to judge.
bool GatherFirstRecord(StreamBioState* state);

// Null when memory is out.
BioPtr MakeStreamBio(StreamBioState* state);

}  // namespace stele::server
