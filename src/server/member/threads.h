// The threads of a member, the queues of its background tasks, and the order in which they stop.
#pragma once

#include <functional>
#include <memory>

#include "src/server/auth/hash_pool.h"
#include "src/server/runtime/host.h"
#include "src/server/runtime/pump.h"
#include "src/server/runtime/task_loop.h"
#include "src/server/runtime/task_pump.h"

namespace stele::server {

class Threads {
 public:
  // They must live until Stop has returned.
  struct Rooms {
    Pump* raft;
    Pump* wal;
    Pump* apply;
    Pump* reads;
    Pump* watch;
    Pump* lease;
    Pump* disk;
    Pump* scrub;
  };
  // The threads of the rooms, in the order in which they stop: inputs first.
  struct Pumps {
    Pumps(Host* host, const Rooms& rooms, Threads* threads);

    const std::unique_ptr<Runner> raft;
    const std::unique_ptr<Runner> wal;
    const std::unique_ptr<Runner> apply;
    const std::unique_ptr<Runner> reads;
    const std::unique_ptr<Runner> watch;
    const std::unique_ptr<Runner> lease;
    const std::unique_ptr<Runner> disk;
    const std::unique_ptr<Runner> files;
    const std::unique_ptr<Runner> scans;
    const std::unique_ptr<Runner> reclaim;
    const std::unique_ptr<Runner> pages;
    const std::unique_ptr<Runner> json;
    const std::unique_ptr<Runner> hash_one;
    const std::unique_ptr<Runner> hash_two;
    const std::unique_ptr<Runner> scrub;
  };

  // Both outlive this object.
  Threads(Host* host, TaskLoop* peer_loop) : host_(host), peer_loop_(*peer_loop) {}

  // Gives each its thread, which Start starts.
  void Attach(const Rooms& rooms);
  // These two leave out the loop of the peers, which runs before Raft does.
  void Start();
  // Calls `close_log` before it stops apply, which may be waiting for the WAL.
  void Stop(const std::function<void()>& close_log);

  Pumps& pumps() { return *pumps_; }  // after Attach
  TaskLoop& peer_loop() { return peer_loop_; }
  TaskPump& files() { return files_; }
  TaskPump& scans() { return scans_; }
  TaskPump& reclaim() { return reclaim_; }
  TaskPump& pages() { return pages_; }
  TaskPump& json() { return json_; }
  HashPool& hashes() { return hashes_; }

 private:
  Host* const host_;
  TaskLoop& peer_loop_;
  // Outlive the loops and fronts, whose tasks and calls may still leave something to remove.
  TaskPump files_;    // reads and writes the files of snapshots and backups
  TaskPump scans_;    // what reads or rewrites the whole store
  TaskPump reclaim_;  // automatic defragmentation, for which no call should wait
  TaskPump pages_;    // pieces of long answers
  TaskPump json_;     // large messages to and from JSON
  HashPool hashes_;
  std::unique_ptr<Pumps> pumps_;
};

}  // namespace stele::server
