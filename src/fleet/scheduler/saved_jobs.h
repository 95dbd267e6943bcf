// The versions of jobs that a release saves, and how a job compares with them. Pure.
#pragma once

#include <string>

#include "src/fleet/store/fleet_state.h"

namespace stele::fleet {

// These return the ID. It is a hash of the record, so concurrent commands do not overwrite each
// other's records.
std::string SaveVersion(StoredProject& project, const Job& job, const JobVersion& version);
std::string SaveRequest(StoredProject& project, const JobRequest& request);
// Returns the request that deploys a saved version. It does not set a count.
JobRequest RequestOf(const Job& saved);

// Whether both exist, and have the same specification.
bool Runs(const Job* job, const Job* saved);
// Like Runs, but false if the job has been restarted with another image for its tag.
bool RunsExactly(const Job* job, const Job* saved);

bool HasRevertedItself(const Job& job);
// Whether the job's version has worked, or was not asked to run.
bool IsProven(const Job& job);
// Whether a failure of the project's release has something to return to.
bool CanRevert(const StoredProject& project);

// Whether the job is missing, or has a version that the release does not know, because of another
// command.
bool WasChangedOutside(const FleetState& state, const StoredProject& project,
                       const ReleaseStep& step);

// Whether the step gives its job another version than it had at the commit.
bool ChangesVersion(const StoredProject& project, const ReleaseStep& step);

// Whether `scale` has set the job's count since the commit. A revert keeps such a count.
bool WasScaled(const StoredProject& project, const ReleaseStep& step, const Job& job);

// The step that is yet to give the job a new version; null if there is none.
const ReleaseStep* PendingStep(const FleetState& state, const Job& job);

}  // namespace stele::fleet
