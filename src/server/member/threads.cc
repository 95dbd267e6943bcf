#include "src/server/member/threads.h"

namespace stele::server {

Threads::Pumps::Pumps(Host* host, const Rooms& rooms, Threads* threads)
    : raft(host->MakeRunner(rooms.raft, "raft")),
      wal(host->MakeRunner(rooms.wal, "wal")),
      apply(host->MakeRunner(rooms.apply, "apply")),
      reads(host->MakeRunner(rooms.reads, "reads")),
      watch(host->MakeRunner(rooms.watch, "watch")),
      lease(host->MakeRunner(rooms.lease, "lease")),
      disk(host->MakeRunner(rooms.disk, "disk")),
      files(host->MakeRunner(&threads->files_, "files")),
      scans(host->MakeRunner(&threads->scans_, "scans")),
      reclaim(host->MakeRunner(&threads->reclaim_, "reclaim")),
      pages(host->MakeRunner(&threads->pages_, "pages")),
      json(host->MakeRunner(&threads->json_, "json")),
      hash_one(host->MakeRunner(threads->hashes_.pumps().data(), "hash-1")),
      hash_two(host->MakeRunner(&threads->hashes_.pumps()[1], "hash-2")),
      scrub(host->MakeRunner(rooms.scrub, "scrub")) {}

void Threads::Attach(const Rooms& rooms) {
  pumps_ = std::make_unique<Pumps>(host_, rooms, this);
  files_.set_wake([this] { pumps_->files->Wake(); });
  scans_.set_wake([this] { pumps_->scans->Wake(); });
  reclaim_.set_wake([this] { pumps_->reclaim->Wake(); });
  pages_.set_wake([this] { pumps_->pages->Wake(); });
  json_.set_wake([this] { pumps_->json->Wake(); });
  hashes_.pumps()[0].set_wake([this] { pumps_->hash_one->Wake(); });
  hashes_.pumps()[1].set_wake([this] { pumps_->hash_two->Wake(); });
}

void Threads::Start() {
  Pumps& all = *pumps_;
  for (const auto* runner : {&all.wal, &all.raft, &all.apply, &all.reads, &all.watch, &all.lease,
                             &all.disk, &all.files, &all.scans, &all.reclaim, &all.pages, &all.json,
                             &all.hash_one, &all.hash_two, &all.scrub}) {
    (*runner)->Start();
  }
}

void Threads::Stop(const std::function<void()>& close_log) {
  Pumps& all = *pumps_;
  for (const auto* runner :
       {&all.scrub, &all.hash_two, &all.hash_one, &all.json, &all.pages, &all.scans, &all.reclaim,
        &all.files, &all.lease, &all.disk, &all.raft, &all.wal}) {
    (*runner)->Stop();
  }
  close_log();
  for (const auto* runner : {&all.apply, &all.reads, &all.watch}) (*runner)->Stop();
  files_.set_wake([] {});  // what is posted from here on is destroyed with it
}

}  // namespace stele::server
