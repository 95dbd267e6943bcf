package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"go.etcd.io/etcd/clientv3"
	"google.golang.org/grpc/metadata"
)

func (s *scene) event(event *clientv3.Event) string {
	text := fmt.Sprintf("%s %s", event.Type, s.kv(event.Kv))
	if event.PrevKv != nil {
		text += " before " + s.kv(event.PrevKv)
	}
	return fmt.Sprintf("%s create %v modify %v", text, event.IsCreate(), event.IsModify())
}

// showWatch shows what a watch tells until it has told `count` events or ends.
func (s *scene) showWatch(what string, watch clientv3.WatchChan, count int) {
	for count > 0 {
		select {
		case answer, open := <-watch:
			if !open {
				s.say("%s: closed", what)
				return
			}
			if answer.Err() != nil || answer.Canceled || answer.Created || len(answer.Events) == 0 {
				s.say("%s: created %v cancelled %v progress %v compacted %s %s", what, answer.Created,
					answer.Canceled, answer.IsProgressNotify(), s.since(answer.CompactRevision), fault(answer.Err()))
				if answer.Created || answer.IsProgressNotify() {
					count--
				}
			}
			for _, event := range answer.Events {
				s.say("%s: %s", what, s.event(event))
				count--
			}
		case <-time.After(patience):
			s.say("%s: silence", what)
			return
		}
	}
}

func playWatch(s *scene) {
	ctx, cancel := context.WithCancel(s.ctx)
	all := s.client.Watch(ctx, s.key(""), clientv3.WithPrefix(), clientv3.WithPrevKV(),
		clientv3.WithCreatedNotify())
	s.showWatch("all", all, 1)
	one := s.client.Watch(ctx, s.key("a"), clientv3.WithCreatedNotify())
	puts := s.client.Watch(ctx, s.key(""), clientv3.WithPrefix(), clientv3.WithFilterDelete(),
		clientv3.WithCreatedNotify())
	deletes := s.client.Watch(ctx, s.key("a"), clientv3.WithFromKey(), clientv3.WithFilterPut(),
		clientv3.WithCreatedNotify())
	s.showWatch("one", one, 1)
	s.showWatch("puts", puts, 1)
	s.showWatch("deletes", deletes, 1)
	s.put("a", "1")
	s.put("b", "1")
	s.put("a", "2")
	s.remove("", clientv3.WithPrefix())
	answer, err := s.client.Txn(ctx).Then(clientv3.OpPut(s.key("c"), "1"), clientv3.OpPut(s.key("b"), "2"),
		clientv3.OpPut(s.key("a"), "3")).Commit()
	s.showTxn("three at once", answer, err)
	s.showWatch("all", all, 8)
	s.showWatch("one", one, 4)
	s.showWatch("puts", puts, 6)
	s.showWatch("deletes", deletes, 2)
	s.showWatch("past", s.client.Watch(ctx, s.key("a"), clientv3.WithRev(s.start+2),
		clientv3.WithPrevKV()), 3)
	later := s.client.Watch(ctx, s.key("a"), clientv3.WithRev(s.start+7), clientv3.WithCreatedNotify())
	s.showWatch("later", later, 1)
	s.put("a", "5")
	s.put("a", "6")
	s.put("a", "7")
	s.showWatch("later", later, 2)
	s.showWatch("all", all, 3)
	cancel()
	s.showWatch("all", all, 1)

	ctx, cancel = context.WithCancel(s.ctx)
	defer cancel()
	strict := s.client.Watch(clientv3.WithRequireLeader(ctx), s.key("a"), clientv3.WithRev(s.start+8))
	s.showWatch("with leader", strict, 1)
	s.showWatch("without key", s.client.Watch(ctx, "", clientv3.WithCreatedNotify()), 1)
	s.showWatch("upside down", s.client.Watch(ctx, s.key("b"), clientv3.WithRange(s.key("a"))), 1)
	watcher := clientv3.NewWatcher(s.client)
	closed := watcher.Watch(ctx, s.key("a"), clientv3.WithCreatedNotify())
	s.showWatch("a watcher of its own", closed, 1)
	s.say("closed: %s", fault(watcher.Close()))
	s.showWatch("a watcher of its own", closed, 1)
}

// Many watches, on one stream and on streams of their own.
func playManyWatches(s *scene) {
	const count = 150
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	var watches []clientv3.WatchChan
	for i := 0; i < count; i++ {
		stream := metadata.NewOutgoingContext(ctx, metadata.Pairs("stream", fmt.Sprint(i%5)))
		watches = append(watches, s.client.Watch(stream, s.key(fmt.Sprint(i)), clientv3.WithCreatedNotify()))
	}
	created, seen := 0, 0
	for _, watch := range watches {
		if answer := <-watch; answer.Created {
			created++
		}
	}
	for i := 0; i < count; i++ {
		if _, err := s.client.Put(ctx, s.key(fmt.Sprint(i)), "x"); !s.check("put", err) {
			return
		}
	}
	for i, watch := range watches {
		answer := <-watch
		if len(answer.Events) == 1 && string(answer.Events[0].Kv.Key) == s.key(fmt.Sprint(i)) {
			seen++
		}
	}
	s.say("%d created, %d saw their event", created, seen)
}

// Events that are more than one message may be: whole with fragments, and without.
func playFragments(s *scene) {
	value := strings.Repeat("v", 1<<20)
	for i := 0; i < 8; i++ {
		if _, err := s.client.Put(s.ctx, s.key(fmt.Sprint(i)), value); !s.check("put", err) {
			return
		}
	}
	for _, options := range [][]clientv3.OpOption{{clientv3.WithFragment()}, {}} {
		ctx, cancel := context.WithCancel(s.ctx)
		watch := s.client.Watch(ctx, s.key(""), append(options, clientv3.WithPrefix(),
			clientv3.WithRev(s.start+1), clientv3.WithPrevKV())...)
		s.showWatch(fmt.Sprintf("%d options", len(options)), watch, 8)
		cancel()
	}
	_, err := s.client.Delete(s.ctx, s.key(""), clientv3.WithPrefix())
	s.check("delete", err)
}

func playProgress(s *scene) {
	// A client's watches with equal metadata share a stream, and progress is told for all of it.
	ctx, cancel := context.WithCancel(metadata.NewOutgoingContext(s.ctx, metadata.Pairs("own", "stream")))
	defer cancel()
	watch := s.client.Watch(ctx, s.key("a"), clientv3.WithCreatedNotify(), clientv3.WithProgressNotify())
	s.showWatch("created", watch, 1)
	s.put("b", "1")
	reached := eventually(func() bool {
		// A member without news for long may answer with an older revision at first.
		if s.client.RequestProgress(ctx) != nil {
			return false
		}
		select {
		case answer := <-watch:
			return answer.IsProgressNotify() && answer.Header.Revision == s.start+1
		case <-time.After(time.Second):
			return false
		}
	})
	s.say("progress to the newest revision: %v", reached)
	s.put("a", "1")
	for answer := range watch {
		if !answer.IsProgressNotify() {
			s.say("then %s", s.event(answer.Events[0]))
			return
		}
	}
}
