package main

import (
	"context"
	"fmt"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/leasing"
	"go.etcd.io/etcd/clientv3/mirror"
	"go.etcd.io/etcd/clientv3/namespace"
	"go.etcd.io/etcd/clientv3/naming/endpoints"
	"go.etcd.io/etcd/clientv3/naming/resolver"
	"go.etcd.io/etcd/clientv3/ordering"
	"google.golang.org/grpc"
	"google.golang.org/grpc/health/grpc_health_v1"
)

func playNamespace(s *scene) {
	kv := namespace.NewKV(s.client.KV, s.key("inner/"))
	watcher := namespace.NewWatcher(s.client.Watcher, s.key("inner/"))
	lease := namespace.NewLease(s.client.Lease, s.key("inner/"))
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	watch := watcher.Watch(ctx, "", clientv3.WithPrefix(), clientv3.WithPrevKV(), clientv3.WithCreatedNotify())
	s.showWatch("inside", watch, 1)
	granted, err := lease.Grant(ctx, 60)
	if !s.check("grant", err) {
		return
	}
	_, err = kv.Put(ctx, "a", "1", clientv3.WithLease(granted.ID))
	s.check("put", err)
	answer, err := kv.Txn(ctx).If(clientv3.Compare(clientv3.Value("a"), "=", "1")).
		Then(clientv3.OpPut("b", "2"), clientv3.OpGet("", clientv3.WithFromKey())).Commit()
	s.showTxn("inside", answer, err)
	left, err := lease.TimeToLive(ctx, granted.ID, clientv3.WithAttachedKeys())
	if s.check("time to live", err) {
		s.say("attached: %q", left.Keys)
	}
	s.get("from outside", "", clientv3.WithPrefix())
	_, err = lease.Revoke(ctx, granted.ID)
	s.check("revoke", err)
	s.showWatch("inside", watch, 3)
}

func playOrdering(s *scene) {
	kv := ordering.NewKV(s.client.KV, ordering.NewOrderViolationSwitchEndpointClosure(s.client))
	newest, wrong := int64(0), 0
	for i := 0; i < 50; i++ {
		_, err := kv.Put(s.ctx, s.key("a"), fmt.Sprint(i))
		s.check("put", err)
		for j := 0; j < 3; j++ { // Each goes to another member.
			var answer *clientv3.GetResponse
			if !eventually(func() bool { // Refused while the others are behind what was seen.
				var err error
				answer, err = kv.Get(s.ctx, s.key("a"), clientv3.WithSerializable())
				return err == nil
			}) {
				s.say("no answer")
				return
			}
			if answer.Header.Revision < newest {
				wrong++
			}
			newest = answer.Header.Revision
		}
	}
	s.say("%d answers older than what was seen before", wrong)
}

func playLeasing(s *scene) {
	first, closeFirst, err := leasing.NewKV(s.client, s.key("leases/"))
	if !s.check("first", err) {
		return
	}
	defer closeFirst()
	second, closeSecond, err := leasing.NewKV(s.client, s.key("leases/"))
	if !s.check("second", err) {
		return
	}
	defer closeSecond()
	for i := 0; i < 5; i++ {
		_, err = first.Put(s.ctx, s.key("a"), fmt.Sprint(i))
		s.check("put", err)
		for _, kv := range []clientv3.KV{second, first} {
			answer, err := kv.Get(s.ctx, s.key("a"))
			if s.check("get", err) {
				s.say("%q version %d", answer.Kvs[0].Value, answer.Kvs[0].Version)
			}
		}
	}
	answer, err := second.Txn(s.ctx).If(clientv3.Compare(clientv3.Value(s.key("a")), "=", "4")).
		Then(clientv3.OpPut(s.key("a"), "txn"), clientv3.OpGet(s.key("a"))).Commit()
	s.say("txn: %v %s", answer != nil && answer.Succeeded, fault(err))
	got, err := first.Get(s.ctx, s.key("a"))
	if s.check("get", err) {
		s.say("%q", got.Kvs[0].Value)
	}
	gone, err := first.Delete(s.ctx, s.key("a"))
	if s.check("delete", err) {
		s.say("deleted %d", gone.Deleted)
	}
}

func playMirror(s *scene) {
	for i := 0; i < 2500; { // The copy is read in pages of 1,000.
		var puts []clientv3.Op
		for ; len(puts) < 100; i++ {
			puts = append(puts, clientv3.OpPut(s.key(fmt.Sprintf("%04d", i)), "x"))
		}
		if _, err := s.client.Txn(s.ctx).Then(puts...).Commit(); !s.check("put", err) {
			return
		}
	}
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	syncer := mirror.NewSyncer(s.client, s.key(""), 0)
	answers, errors := syncer.SyncBase(ctx)
	count := 0
	for answer := range answers {
		count += len(answer.Kvs)
	}
	s.say("base: %d keys, %s", count, fault(<-errors))
	updates := syncer.SyncUpdates(ctx)
	s.put("0000", "changed")
	s.remove("0001")
	s.showWatch("updates", updates, 2)
}

// Services are registered in the store, and gRPC finds them there: here the members themselves.
func playNaming(s *scene) {
	s.stayWithOne()
	manager, err := endpoints.NewManager(s.client, s.key("service"))
	if !s.check("manager", err) {
		return
	}
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	changes, err := manager.NewWatchChannel(ctx)
	if !s.check("watch", err) {
		return
	}
	for i, address := range s.endpoints {
		s.check("add", manager.AddEndpoint(ctx, s.key(fmt.Sprint("service/", i)), endpoints.Endpoint{Addr: address}))
	}
	for seen := 0; seen < len(s.endpoints); {
		seen += len(<-changes)
	}
	list, err := manager.List(ctx)
	s.say("%d of %d registered, %s", len(list), len(s.endpoints), fault(err))
	builder, err := resolver.NewBuilder(s.client)
	if !s.check("resolver", err) {
		return
	}
	wait, stop := context.WithTimeout(ctx, patience)
	defer stop()
	connection, err := grpc.DialContext(wait, "etcd:///"+s.key("service"), grpc.WithResolvers(builder),
		grpc.WithInsecure(), grpc.WithBlock(), grpc.WithDefaultServiceConfig(`{"loadBalancingPolicy":"round_robin"}`))
	if !s.check("dial", err) {
		return
	}
	defer connection.Close()
	answer, err := grpc_health_v1.NewHealthClient(connection).Check(wait, &grpc_health_v1.HealthCheckRequest{})
	s.say("found by name: %v %s", answer.GetStatus(), fault(err))
	s.check("delete", manager.DeleteEndpoint(ctx, s.key("service/0")))
	select {
	case change := <-changes:
		s.say("%d gone, %v", len(change), change[0].Op == endpoints.Delete)
	case <-time.After(patience):
		s.say("nobody says that it is gone")
	}
}
