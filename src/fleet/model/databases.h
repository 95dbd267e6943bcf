// Recognizes two database servers on one data directory. Their own lock files often hold a process
// ID, which means nothing in another container. Pure.
#pragma once

#include <string>

#include "src/fleet/model/job.h"

namespace stele::fleet {

// Whether it is the data of a database, by the names of the image, the service and the target.
bool IsDatabaseMount(const ContainerSpec& spec, const Mount& mount);

// The mount of `first` on which both would run the same database; null if there is none.
const Mount* CommonDatabase(const std::string& first_job, const ContainerSpec& first,
                            const std::string& second_job, const ContainerSpec& second);

}  // namespace stele::fleet
