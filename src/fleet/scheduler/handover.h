// What passes from one job to another in a release: data, and ingress, which is a job's domains and
// the ports on which all hosts answer for it. Pure.
#pragma once

#include "src/fleet/model/job.h"

namespace stele::fleet {

bool HasDomain(const JobSpec& spec, const Domain& domain);
bool SharesIngress(const JobSpec& first, const JobSpec& second);

// `next`, with the ingress of `present` that `successor` is going to take.
JobSpec KeepingIngress(JobSpec next, const JobSpec& present, const JobSpec& successor);

bool WritesSameData(const Job& first, const Job& second);

}  // namespace stele::fleet
