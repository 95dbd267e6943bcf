package main

import (
	"context"
	"sort"
	"time"

	"go.etcd.io/etcd/clientv3"
)

func (s *scene) grant(ttl int64) clientv3.LeaseID {
	answer, err := s.client.Grant(s.ctx, ttl)
	if !s.check("grant", err) {
		return 0
	}
	s.say("granted %s for %d s, %q, at %s", s.lease(int64(answer.ID)), answer.TTL, answer.Error,
		s.since(answer.Revision))
	return answer.ID
}

func (s *scene) timeToLive(id clientv3.LeaseID) {
	answer, err := s.client.TimeToLive(s.ctx, id, clientv3.WithAttachedKeys())
	if !s.check("time to live", err) {
		return
	}
	var keys []string
	for _, key := range answer.Keys {
		keys = append(keys, s.short(key))
	}
	sort.Strings(keys) // etcd has no order here.
	s.say("%s: granted %d, left %v, keys %v", s.lease(int64(answer.ID)), answer.GrantedTTL,
		answer.TTL > answer.GrantedTTL-5, keys)
}

func playLease(s *scene) {
	first, second := s.grant(60), s.grant(100)
	s.put("a", "1", clientv3.WithLease(first))
	s.put("b", "1", clientv3.WithLease(first))
	s.put("c", "1", clientv3.WithLease(second))
	s.timeToLive(first)
	s.put("a", "2", clientv3.WithIgnoreLease())
	s.put("a", "", clientv3.WithIgnoreValue(), clientv3.WithLease(second))
	s.put("b", "detached")
	s.timeToLive(first)
	s.timeToLive(second)
	s.get("with leases", "", clientv3.WithPrefix())
	s.catchUp() // the list and a renewal's revision come from the store of any one member
	leases, err := s.client.Leases(s.ctx)
	if s.check("leases", err) {
		found := 0
		for _, lease := range leases.Leases {
			if lease.ID == first || lease.ID == second {
				found++
			}
		}
		s.say("%d of them are listed", found)
	}
	once, err := s.client.KeepAliveOnce(s.ctx, first)
	if s.check("keep alive once", err) {
		s.say("renewed %s for %d s, revision %s", s.lease(int64(once.ID)), once.TTL, s.since(once.Revision))
	}
	ctx, cancel := context.WithCancel(s.ctx)
	renewals, err := s.client.KeepAlive(ctx, second)
	if s.check("keep alive", err) {
		renewal := <-renewals
		s.say("renewed %s for %d s", s.lease(int64(renewal.ID)), renewal.TTL)
	}
	cancel()
	for range renewals {
	}
	s.say("no renewals once the context is cancelled")

	_, err = s.client.Revoke(s.ctx, second)
	s.say("revoke: %s", fault(err))
	s.get("after revoke", "", clientv3.WithPrefix())
	_, err = s.client.Revoke(s.ctx, second)
	s.say("revoke again: %s", fault(err))
	_, err = s.client.KeepAliveOnce(s.ctx, second)
	s.say("renew what is gone: %s", fault(err))
	s.timeToLive(second)
	renewals, err = s.client.KeepAlive(s.ctx, second)
	if s.check("keep alive what is gone", err) {
		_, open := <-renewals
		s.say("keep alive what is gone: %v", open)
	}
	for _, ttl := range []int64{0, -1, clientv3.MaxLeaseTTL, clientv3.MaxLeaseTTL + 1} {
		if id := s.grant(ttl); id != 0 {
			_, err = s.client.Revoke(s.ctx, id)
			s.check("revoke", err)
		}
	}
	_, err = s.client.Revoke(s.ctx, first)
	s.say("revoke: %s", fault(err))
}

func playLeaseExpiry(s *scene) {
	short, kept := s.grant(2), s.grant(2)
	watch := s.client.Watch(s.ctx, s.key(""), clientv3.WithPrefix(), clientv3.WithPrevKV())
	renewals, err := s.client.KeepAlive(s.ctx, kept)
	if !s.check("keep alive", err) {
		return
	}
	began := time.Now()
	s.put("short", "x", clientv3.WithLease(short))
	s.put("kept", "x", clientv3.WithLease(kept))
	s.showWatch("watch", watch, 3)
	lasted := time.Since(began)
	s.say("not early: %v, in time: %v", lasted > 1500*time.Millisecond, lasted < 10*time.Second)
	s.get("kept", "kept")
	_, err = s.client.Revoke(s.ctx, kept)
	s.check("revoke", err)
	s.showWatch("watch", watch, 1)
	for range renewals { // Ends by itself once the lease is gone.
	}
	s.say("renewals ended")
}
