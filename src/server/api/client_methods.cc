#include "src/server/api/client_methods.h"

#include <utility>

#include "proto/election.pb.h"
#include "proto/lock.pb.h"
#include "proto/rpc.pb.h"
#include "src/server/api/cluster.h"
#include "src/server/api/election.h"
#include "src/server/api/health.h"
#include "src/server/api/history_methods.h"
#include "src/server/api/inspect_methods.h"
#include "src/server/api/lock.h"
#include "src/server/api/maintenance.h"
#include "src/server/api/reflection.h"
#include "src/server/api/setting_methods.h"

namespace stele::server {

void AddClientMethods(const ClientPorts& ports, const ClientLimits& limits, Method watch,
                      MethodRows* rows) {
  const auto quota =
      std::make_shared<const Quota>(limits.quota_bytes, ports.facts, ports.proposer, ports.reader);
  const auto sampler =
      std::make_shared<RequestSampler>(ports.now ? ports.now : [] { return absl::ZeroDuration(); });
  rows->set_gates({sampler, ports.audit, ports.guard, ports.quotas});
  if (ports.proposer != nullptr) ports.proposer->set_guard(ports.guard);
  AddAuthMethods(limits.auth, ports, rows);
  ClientPorts key_ports = ports;
  if (ports.key_reader != nullptr) key_ports.reader = ports.key_reader;
  AddKvMethods(limits.kv, key_ports, quota, rows);
  AddRangeStreamMethod(limits.range_stream, key_ports, rows);
  AddHistoryMethods(ports, ports.archive, rows);
  AddInspectMethods(ports, sampler, rows);
  AddSettingMethods(ports, rows);
  AddLeaseMethods(limits.lease, key_ports, quota, rows);
  AddLockMethods({key_ports, quota}, rows);
  AddElectionMethods({key_ports, quota}, rows);
  AddClusterMethods(ports.facts, ports.reader, ports.members, ports.random, rows);
  AddMaintenanceMethods(limits.quota_bytes, ports, rows);
  AddSnapshotMethod(limits.snapshot, ports, rows);
  AddHealthMethods(ports.facts, rows);
  rows->Add(std::move(watch));
  for (const google::protobuf::FileDescriptor* file :
       {etcdserverpb::RangeRequest::descriptor()->file(),
        v3lockpb::LockRequest::descriptor()->file(),
        v3electionpb::CampaignRequest::descriptor()->file()}) {
    for (int i = 0; i < file->service_count(); ++i) rows->FillUnimplemented(*file->service(i));
  }
  AddReflectionMethods(rows);
}

}  // namespace stele::server
