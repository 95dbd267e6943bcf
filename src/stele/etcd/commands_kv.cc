// get, put, del and compaction.
#include <iostream>
#include <iterator>
#include <memory>

#include "absl/strings/str_cat.h"
#include "src/command/archive_reads.h"
#include "src/command/command.h"
#include "src/command/exit_status.h"
#include "src/command/go_text.h"
#include "src/command/grants.h"
#include "src/command/terminal.h"
#include "src/command/typed_flags.h"
#include "src/stele/config/command_parts.h"
#include "src/stele/config/point.h"
#include "src/stele/etcd/advice.h"
#include "src/stele/etcd/kv_requests.h"

namespace stele::cli {
namespace {

std::string ReadStandardInput() {
  return {std::istreambuf_iterator<char>(std::cin), std::istreambuf_iterator<char>()};
}

// The pieces together are what Range would return.
absl::StatusOr<etcdserverpb::RangeResponse> StreamRange(client::Client& client,
                                                        const etcdserverpb::RangeRequest& request,
                                                        client::CallOptions options) {
  etcdserverpb::RangeResponse all;
  const auto add = [&all](const etcdserverpb::RangeResponse& piece) {
    all.MergeFrom(piece);
    return true;
  };
  if (absl::Status status = client.RangeStream(request, add, options); !status.ok()) return status;
  return all;
}

struct DecodeFlags {
  bool decodes = false;
  bool shows_secrets = false;
  std::string descriptors;
};

absl::Status DecodeValues(const DecodeFlags& flags, etcdserverpb::RangeResponse& response) {
  if (!flags.decodes) return absl::OkStatus();
  const auto schema = history::LoadSchema(flags.descriptors);
  if (!schema.ok()) return schema.status();
  const values::ViewOptions options = {
      .decodes = true, .masks = !flags.shows_secrets, .schema = *schema};
  for (mvccpb::KeyValue& kv : *response.mutable_kvs()) {
    kv.set_value(values::ViewOf(kv.key(), kv.value(), options).Text());
    if (kv.value().ends_with('\n')) kv.mutable_value()->pop_back();
  }
  return absl::OkStatus();
}

absl::Status Get(const GetFlags& flags, const DecodeFlags& decoding, Session& session,
                 const Arguments& arguments) {
  if (absl::Status refused = session.Refuse(Format::kTable); !refused.ok()) return refused;
  auto request = BuildRange(flags, arguments);
  if (!request.ok()) return request.status();
  if (arguments.size() > 2 && !IsEtcdctl(session)) {
    return Failure(kExitBadArguments, "get takes one key, or the start and the end of a range");
  }
  if (flags.values_only && session.format() != Format::kSimple) {
    return Failure(kExitBadArguments, "print-value-only is only for `--write-out=simple`");
  }
  if (decoding.decodes && session.format() != Format::kSimple) {
    return Failure(kExitBadArguments, "--decode is only for `--write-out=simple`");
  }
  if (flags.count_only && session.format() == Format::kSimple) {
    return Failure(kExitBadArguments, "--count-only is only for `--write-out=fields`");
  }
  auto client = session.client();
  if (!client.ok()) return client.status();
  const client::Caller caller{*client, session.call_options()};
  if (!flags.at.empty()) {
    if (flags.revision != 0) return Failure(kExitBadArguments, "use either --at or --rev");
    const absl::StatusOr<int64_t> revision = client::RevisionOfText(caller, flags.at);
    if (absl::IsInvalidArgument(revision.status())) {
      return Failure(kExitBadArguments, absl::StrCat("--at: ", revision.status().message()));
    }
    if (!revision.ok()) return CallFailure(session, revision.status());
    request->set_revision(*revision);
  }
  auto response = flags.stream ? StreamRange(**client, *request, session.call_options())
                               : (*client)->Range(*request, session.call_options());
  if (absl::IsOutOfRange(response.status()) && !flags.at.empty()) {
    response = client::RangeWithArchive(caller, *request);
  }
  if (!response.ok() && !flags.at.empty()) {
    response = client::ExplainRevisionError(caller, KeyRange::One(request->key()),
                                            request->revision(), response.status());
  }
  if (!response.ok()) {
    return KeyFailure(session, response.status(),
                      {{KeyGrant::Access::kRead, {request->key(), request->range_end()}}});
  }
  if (absl::Status decoded = DecodeValues(decoding, *response); !decoded.ok()) return decoded;
  const std::string text = session.MakePrinter(flags.values_only)->Range(*response);
  decoding.decodes ? Session::Write(text) : WriteRaw(text);
  return absl::OkStatus();
}

absl::Status Put(const PutFlags& flags, Session& session, const Arguments& arguments) {
  if (absl::Status refused = session.Refuse(Format::kTable); !refused.ok()) return refused;
  if (arguments.size() > 2 && !IsEtcdctl(session)) {
    return Failure(kExitBadArguments,
                   "put takes a key and one value; put a value with spaces in quotes");
  }
  auto request = BuildPut(flags, arguments, ReadStandardInput);
  if (!request.ok()) return request.status();
  auto client = session.client();
  if (!client.ok()) return client.status();
  auto response = (*client)->Put(*request, session.call_options());
  if (!response.ok()) {
    return KeyFailure(session, response.status(),
                      {{KeyGrant::Access::kReadWrite, KeyRange::One(request->key())}});
  }
  Session::Write(session.MakePrinter()->Put(*response));
  return absl::OkStatus();
}

absl::Status Delete(const DeleteFlags& flags, Session& session, const Arguments& arguments) {
  if (absl::Status refused = session.Refuse(Format::kTable); !refused.ok()) return refused;
  auto request = BuildDelete(flags, arguments);
  if (!request.ok()) return request.status();
  auto client = session.client();
  if (!client.ok()) return client.status();
  auto response = (*client)->DeleteRange(*request, session.call_options());
  if (!response.ok()) {
    return KeyFailure(session, response.status(),
                      {{KeyGrant::Access::kReadWrite, {request->key(), request->range_end()}}});
  }
  Session::Write(session.MakePrinter()->Delete(*response));
  return absl::OkStatus();
}

absl::Status Compact(bool physical, Session& session, const Arguments& arguments) {
  if (arguments.size() != 1) {
    return Failure(kExitBadArguments, "compaction command needs 1 argument");
  }
  auto revision = ParseInt(arguments[0], 10);
  if (!revision.ok()) return Failure(kExitError, std::string(revision.status().message()));
  auto client = session.client();
  if (!client.ok()) return client.status();
  etcdserverpb::CompactionRequest request;
  request.set_revision(*revision);
  request.set_physical(physical);
  auto response = (*client)->Compact(request, session.call_options());
  if (!response.ok()) return CallFailure(session, response.status());
  Session::Write(absl::StrCat("compacted revision ", *revision, "\n"));
  return absl::OkStatus();
}

// A runner that owns the flags `run` needs.
template <typename Flags>
Runner Prepare(FlagSet& set, absl::Status (*run)(const Flags&, Session&, const Arguments&)) {
  auto flags = std::make_shared<Flags>();
  flags->Register(set);
  return [flags, run](Session& session, const Arguments& arguments) {
    return run(*flags, session, arguments);
  };
}

Runner PrepareGet(FlagSet& set) {
  auto flags = std::make_shared<GetFlags>();
  flags->Register(set);
  set.Add("at", &flags->at, "Read at a time (\"2026-12-24 14:00\") or a time ago (10m)");
  auto decoding = std::make_shared<DecodeFlags>();
  set.Add("decode", &decoding->decodes,
          "Show JSON and Kubernetes objects field by field, and mask secrets");
  set.Add("show-secrets", &decoding->shows_secrets, "With --decode: do not mask secrets");
  history::RegisterDescriptors(set, &decoding->descriptors);
  return [flags, decoding](Session& session, const Arguments& arguments) {
    return Get(*flags, *decoding, session, arguments);
  };
}

Runner PrepareCompaction(FlagSet& set) {
  auto physical = std::make_shared<bool>(false);
  set.Add("physical", physical.get(), "Wait until the old revisions are removed from disk");
  return [physical](Session& session, const Arguments& arguments) {
    return Compact(*physical, session, arguments);
  };
}

}  // namespace

std::vector<Command> KvCommands() {
  return {
      {"get", "<key> [range_end]", "Prints a key or a range of keys",
       "  stele get greeting                  the key and its value\n"
       "  stele get --prefix jobs/            every key that starts with jobs/\n"
       "  stele get a m                       the keys from a up to, but excluding, m\n"
       "  stele get greeting --rev=7          as it was at revision 7\n"
       "  stele get --prefix '' --keys-only   all keys\n",
       PrepareGet},
      {"put", "<key> [value]", "Stores a value under a key",
       "  stele put greeting hello\n"
       "  stele put config < config.yaml      the value from standard input\n"
       "  stele put job running --lease=1a2b  deleted when the lease ends\n"
       "  stele put -- key -1                 a value that starts with a dash\n",
       [](FlagSet& set) { return Prepare<PutFlags>(set, Put); }},
      {"del", "<key> [range_end]", "Deletes a key or a range of keys",
       "  stele del greeting\n"
       "  stele del --prefix jobs/            every key that starts with jobs/\n",
       [](FlagSet& set) { return Prepare<DeleteFlags>(set, Delete); }},
      {"compaction", "<revision>", "Compacts the history before a revision",
       "  stele compaction 1200               reads and watches of older revisions then fail\n",
       PrepareCompaction},
  };
}

}  // namespace stele::cli
