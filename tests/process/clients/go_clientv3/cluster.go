package main

import (
	"context"
	"fmt"
	"io"
	"sort"
	"strings"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
)

func playCluster(s *scene) {
	list, err := s.client.MemberList(s.ctx)
	if !s.check("member list", err) {
		return
	}
	var names []string
	for _, member := range list.Members {
		names = append(names, fmt.Sprintf("%s with %d and %d URLs, learner %v", member.Name,
			len(member.PeerURLs), len(member.ClientURLs), member.IsLearner))
	}
	sort.Strings(names)
	s.say("%v", names)
	client := s.connect(clientv3.Config{Endpoints: s.endpoints[:1]})
	defer client.Close()
	s.say("sync: %s", fault(client.Sync(s.ctx)))
	s.say("%d endpoints", len(client.Endpoints()))

	var added *clientv3.MemberAddResponse
	eventually(func() bool { // Refused until the members have been connected for a while.
		added, err = s.client.MemberAddAsLearner(s.ctx, []string{"http://127.0.0.1:1"})
		return err == nil
	})
	if !s.check("add", err) {
		return
	}
	s.say("added %q %v learner %v, %d members", added.Member.Name, added.Member.PeerURLs,
		added.Member.IsLearner, len(added.Members))
	id := added.Member.ID
	_, err = s.client.MemberAddAsLearner(s.ctx, []string{"http://127.0.0.1:1", "http://127.0.0.1:2"})
	s.say("its address again: %s", fault(err))
	_, err = s.client.MemberAddAsLearner(s.ctx, []string{"http://127.0.0.1:2"})
	s.say("another learner: %s", fault(err))
	_, err = s.client.MemberPromote(s.ctx, id)
	s.say("promote: %s", fault(err))
	updated, err := s.client.MemberUpdate(s.ctx, id, []string{"http://127.0.0.1:3"})
	s.say("update: %v %s", updated != nil && len(updated.Members) == len(s.endpoints)+1, fault(err))
	removed, err := s.client.MemberRemove(s.ctx, id)
	s.say("remove: %v %s", removed != nil && len(removed.Members) == len(s.endpoints), fault(err))
	_, err = s.client.MemberRemove(s.ctx, id)
	s.say("remove again: %s", fault(err))
	_, err = s.client.MemberPromote(s.ctx, 12345)
	s.say("promote nobody: %s", fault(err))
	_, err = s.client.MemberAdd(s.ctx, []string{"nonsense"})
	s.say("add nonsense: %s", fault(err))
}

func playMaintenance(s *scene) {
	s.put("a", "1")
	leader, follower := "", ""
	var target uint64
	for _, endpoint := range s.endpoints {
		status, err := s.client.Status(s.ctx, endpoint)
		if !s.check("status", err) {
			return
		}
		s.say("status: version %v, sizes %v, index %v, term %v, errors %v, learner %v", status.Version[:2],
			status.DbSize > 0 && status.DbSizeInUse > 0, status.RaftIndex >= status.RaftAppliedIndex,
			status.RaftTerm > 0, status.Errors, status.IsLearner)
		if status.Leader == status.Header.MemberId {
			leader = endpoint
		} else {
			follower, target = endpoint, status.Header.MemberId
		}
	}
	hashes := map[uint32]bool{}
	for _, endpoint := range s.endpoints {
		reached := eventually(func() bool {
			hash, err := s.client.HashKV(s.ctx, endpoint, s.start+1)
			if err == nil {
				hashes[hash.Hash] = true
			}
			return err == nil
		})
		s.say("hash: %v", reached)
	}
	s.say("%d hash", len(hashes))
	_, err := s.client.HashKV(s.ctx, leader, s.start+1000)
	s.say("hash of the future: %s", fault(err))
	_, err = s.client.Defragment(s.ctx, follower)
	s.say("defragment: %s", fault(err))
	short, cancel := context.WithTimeout(s.ctx, 200*time.Millisecond)
	_, err = s.client.Status(short, "127.0.0.1:1")
	cancel()
	s.say("status of nobody: %v", err != nil)
	alarms, err := s.client.AlarmList(s.ctx)
	s.say("alarms: %v %s", alarms != nil && len(alarms.Alarms) == 0, fault(err))

	at := s.connect(clientv3.Config{Endpoints: []string{follower}})
	_, err = at.MoveLeader(s.ctx, target)
	s.say("move the leader at a follower: %s", fault(err))
	at.Close()
	at = s.connect(clientv3.Config{Endpoints: []string{leader}})
	_, err = at.MoveLeader(s.ctx, 12345)
	s.say("to nobody: %s", fault(err))
	_, err = at.MoveLeader(s.ctx, target)
	s.say("move the leader: %s", fault(err))
	at.Close()

	file, err := s.client.Snapshot(s.ctx)
	if s.check("snapshot", err) {
		size, err := io.Copy(io.Discard, file)
		s.say("snapshot: a hash behind it %v, %s, %s", size%512 == 32, fault(err), fault(file.Close()))
	}
}

func playAuth(s *scene) {
	s.put("open/a", "1")
	s.put("closed/a", "1")
	_, err := s.client.AuthEnable(s.ctx)
	s.say("enable without root: %s", fault(err))
	_, err = s.client.RoleAdd(s.ctx, "root")
	s.say("role root: %s", fault(err))
	_, err = s.client.UserAdd(s.ctx, "root", "secret")
	s.say("user root: %s", fault(err))
	_, err = s.client.UserGrantRole(s.ctx, "root", "root")
	s.say("grant: %s", fault(err))
	_, err = s.client.RoleAdd(s.ctx, "reader")
	s.say("role: %s", fault(err))
	_, err = s.client.RoleAdd(s.ctx, "reader")
	s.say("role again: %s", fault(err))
	_, err = s.client.RoleGrantPermission(s.ctx, "reader", s.key("open/"),
		clientv3.GetPrefixRangeEnd(s.key("open/")), clientv3.PermissionType(clientv3.PermRead))
	s.say("permission: %s", fault(err))
	_, err = s.client.UserAdd(s.ctx, "alice", "wonder")
	s.say("user: %s", fault(err))
	_, err = s.client.UserGrantRole(s.ctx, "alice", "reader")
	s.say("grant: %s", fault(err))
	_, err = s.client.UserAddWithOptions(s.ctx, "certified", "", &clientv3.UserAddOptions{NoPassword: true})
	s.say("user without password: %s", fault(err))
	_, err = s.client.AuthEnable(s.ctx)
	s.say("enable: %s", fault(err))

	_, err = s.client.Get(s.ctx, s.key("open/a"))
	s.say("nobody reads: %s", fault(err))
	_, err = clientv3.New(clientv3.Config{Endpoints: s.endpoints, Username: "alice", Password: "wrong",
		DialTimeout: 5 * time.Second})
	s.say("wrong password: %s", fault(err))
	alice := s.connect(clientv3.Config{Username: "alice", Password: "wonder"})
	defer alice.Close()
	root := s.connect(clientv3.Config{Username: "root", Password: "secret"})
	defer root.Close()
	answer, err := alice.Get(s.ctx, s.key("open/"), clientv3.WithPrefix())
	s.showGet("alice reads", answer, err)
	_, err = alice.Get(s.ctx, s.key("closed/a"))
	s.say("alice reads more: %s", fault(err))
	_, err = alice.Get(s.ctx, s.key(""), clientv3.WithPrefix())
	s.say("alice reads everything: %s", fault(err))
	_, err = alice.Put(s.ctx, s.key("open/a"), "2")
	s.say("alice writes: %s", fault(err))
	_, err = alice.UserList(s.ctx)
	s.say("alice lists users: %s", fault(err))
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	watch := alice.Watch(ctx, s.key("open/"), clientv3.WithPrefix(), clientv3.WithCreatedNotify())
	s.showWatch("alice watches", watch, 1)
	s.showWatch("alice watches more", alice.Watch(ctx, s.key("closed/a")), 1)
	_, err = root.Put(ctx, s.key("open/a"), "2")
	s.say("root writes: %s", fault(err))
	s.showWatch("alice watches", watch, 1)
	role, err := root.RoleGet(ctx, "reader")
	if s.check("role", err) {
		s.say("role: %v", role.Perm)
	}
	user, err := root.UserGet(ctx, "alice")
	if s.check("user", err) {
		s.say("user: %v", user.Roles)
	}
	users, err := root.UserList(ctx)
	if s.check("users", err) {
		s.say("users: %v", users.Users)
	}
	_, err = root.UserChangePassword(ctx, "alice", "land")
	s.say("change password: %s", fault(err))
	answer, err = alice.Get(ctx, s.key("open/a"))
	s.say("alice with her old password: %s", fault(err))
	alice.Password = "land"
	answer, err = alice.Get(ctx, s.key("open/a"))
	s.showGet("alice with her new one", answer, err)
	_, err = root.AuthDisable(ctx)
	s.say("disable: %s", fault(err))
	for _, name := range []string{"root", "alice", "certified"} {
		_, err = s.client.UserDelete(ctx, name)
		s.check("delete", err)
	}
	for _, name := range []string{"root", "reader"} {
		_, err = s.client.RoleDelete(ctx, name)
		s.check("delete", err)
	}
}

// Every member is killed and started once, and the clients go on as if nothing had happened.
func playFailover(s *scene) {
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	client := s.connect(clientv3.Config{AutoSyncInterval: 500 * time.Millisecond,
		DialKeepAliveTime: 2 * time.Second, DialKeepAliveTimeout: 2 * time.Second})
	defer client.Close()
	session, err := concurrency.NewSession(client, concurrency.WithTTL(20))
	if !s.check("session", err) {
		return
	}
	mutex := concurrency.NewMutex(session, s.key("lock"))
	s.say("lock: %s", fault(mutex.Lock(ctx)))
	watch := client.Watch(ctx, s.key("n"), clientv3.WithCreatedNotify())
	s.showWatch("watch", watch, 1)
	put := func(value string) {
		s.say("written: %v", eventually(func() bool {
			// Whoever writes the same value twice, because the first answer was lost, is no news.
			try, stop := context.WithTimeout(ctx, 5*time.Second)
			defer stop()
			_, err := client.Txn(try).If(clientv3.Compare(clientv3.Value(s.key("n")), "=", value)).
				Else(clientv3.OpPut(s.key("n"), value)).Commit()
			return err == nil
		}))
	}
	put("begin")
	for i := range s.endpoints {
		ask(fmt.Sprintf("kill %d", i))
		put(fmt.Sprintf("without %d", i))
		read, err := client.Get(ctx, s.key("n"))
		if s.check("get", err) {
			s.say("read %q", read.Kvs[0].Value)
		}
		ask(fmt.Sprintf("start %d", i))
	}
	var values []string
	for len(values) < len(s.endpoints)+1 {
		for _, event := range (<-watch).Events {
			values = append(values, string(event.Kv.Value))
		}
	}
	s.say("seen: %s", strings.Join(values, ", "))
	select {
	case <-session.Done():
		s.say("the session was lost")
	default:
		s.say("unlock: %s", fault(mutex.Unlock(ctx)))
	}
	s.say("close: %s", fault(session.Close()))
}
