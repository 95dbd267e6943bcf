// The threads of a member, the queues of its background tasks, and the order in which they stop.
#pragma once

#include <memory>

#include "src/server/auth/hash_pool.h"
#include "src/server/front/event_loop.h"
#include "src/server/runtime/pump.h"
#include "src/server/runtime/task_pump.h"
#include "src/server/runtime/thread_runner.h"

namespace stele::server {

class Threads {
 public:
  // They must live until Stop has returned.
  struct Rooms {
    Pump* raft;
    Pump* apply;
    Pump* reads;
    Pump* watch;
    Pump* lease;
    Pump* disk;
    Pump* scrub;
  };
  // The threads of the rooms, in the order in which they stop: inputs first.
  struct Pumps {
    Pumps(const Rooms& rooms, Threads* threads);

    ThreadRunner raft;
    ThreadRunner apply;
    ThreadRunner reads;
    ThreadRunner watch;
    ThreadRunner lease;
    ThreadRunner disk;
    ThreadRunner files;
    ThreadRunner scans;
    ThreadRunner pages;
    ThreadRunner json;
    ThreadRunner hash_one;
    ThreadRunner hash_two;
    ThreadRunner scrub;
  };

  // Gives each its thread, which Start starts.
  void Attach(const Rooms& rooms);
  // These two leave out the loop of the peers, which runs before Raft does.
  void Start();
  void Stop();

  Pumps& pumps() { return *pumps_; }  // after Attach
  EventLoop& peer_loop() { return peer_loop_; }
  TaskPump& files() { return files_; }
  TaskPump& scans() { return scans_; }
  TaskPump& pages() { return pages_; }
  TaskPump& json() { return json_; }
  HashPool& hashes() { return hashes_; }

 private:
  // Outlive the loops and fronts, whose tasks and calls may still leave something to remove.
  TaskPump files_;  // reads and writes the files of snapshots and backups
  TaskPump scans_;  // what reads or rewrites the whole store
  TaskPump pages_;  // pieces of long answers
  TaskPump json_;   // large messages to and from JSON
  EventLoop peer_loop_{"peers"};
  HashPool hashes_;
  std::unique_ptr<Pumps> pumps_;
};

}  // namespace stele::server
