package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"sort"
	"strconv"
	"sync"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
	recipe "go.etcd.io/etcd/contrib/recipes"
)

func (s *scene) session(options ...concurrency.SessionOption) *concurrency.Session {
	session, err := concurrency.NewSession(s.client, options...)
	if err != nil {
		panic(err)
	}
	return session
}

func playSession(s *scene) {
	session := s.session(concurrency.WithTTL(5))
	s.put("a", "1", clientv3.WithLease(session.Lease()))
	s.say("close: %s", fault(session.Close()))
	s.get("after close", "a")
	<-session.Done()
	session = s.session(concurrency.WithTTL(5))
	_, err := s.client.Revoke(s.ctx, session.Lease())
	s.check("revoke", err)
	select {
	case <-session.Done():
		s.say("a session ends with its lease")
	case <-time.After(patience):
		s.say("a session outlives its lease")
	}
	lease, err := s.client.Grant(s.ctx, 30)
	if s.check("grant", err) {
		session = s.session(concurrency.WithLease(lease.ID))
		s.say("the lease given: %v", session.Lease() == lease.ID)
		session.Orphan()
		answer, err := s.client.TimeToLive(s.ctx, lease.ID)
		s.say("an orphan's lease lives: %v", err == nil && answer.TTL > 0)
		_, err = s.client.Revoke(s.ctx, lease.ID)
		s.check("revoke", err)
	}
}

func playMutex(s *scene) {
	first, second := s.session(), s.session()
	defer first.Close()
	defer second.Close()
	mutex, rival := concurrency.NewMutex(first, s.key("lock")), concurrency.NewMutex(second, s.key("lock"))
	s.say("lock: %s", fault(mutex.Lock(s.ctx)))
	answer, err := s.client.Txn(s.ctx).If(mutex.IsOwner()).Then(clientv3.OpPut(s.key("a"), "mine")).Commit()
	s.say("owner: %v %s", err == nil && answer.Succeeded, fault(err))
	short, cancel := context.WithTimeout(s.ctx, 300*time.Millisecond)
	s.say("a rival in vain: %s", fault(rival.Lock(short)))
	cancel()
	s.get("who waits", "lock", clientv3.WithPrefix(), clientv3.WithCountOnly())
	locked := make(chan error)
	go func() { locked <- rival.Lock(s.ctx) }()
	eventually(func() bool {
		answer, err := s.client.Get(s.ctx, s.key("lock"), clientv3.WithPrefix())
		return err == nil && answer.Count == 2
	})
	s.say("unlock: %s", fault(mutex.Unlock(s.ctx)))
	s.say("then the rival: %s", fault(<-locked))
	s.say("unlock: %s", fault(rival.Unlock(s.ctx)))

	// Ten clients count together; no one is ever beside another.
	var group sync.WaitGroup
	inside, most, total := 0, 0, 0
	for i := 0; i < 10; i++ {
		group.Add(1)
		go func() {
			defer group.Done()
			session := s.session()
			defer session.Close()
			locker := concurrency.NewLocker(session, s.key("counter"))
			for j := 0; j < 5; j++ {
				locker.Lock()
				inside++
				if inside > most {
					most = inside
				}
				total++
				inside--
				locker.Unlock()
			}
		}()
	}
	group.Wait()
	s.say("%d times, at most %d at once", total, most)
}

func playElection(s *scene) {
	first, second := s.session(), s.session()
	defer second.Close()
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	leader, follower := concurrency.NewElection(first, s.key("e")), concurrency.NewElection(second, s.key("e"))
	_, err := leader.Leader(ctx)
	s.say("no leader: %s", fault(err))
	observed := concurrency.NewElection(second, s.key("e")).Observe(ctx)
	s.say("campaign: %s", fault(leader.Campaign(ctx, "one")))
	s.say("observed %q", (<-observed).Kvs[0].Value)
	elected := make(chan error)
	go func() { elected <- follower.Campaign(ctx, "two") }()
	s.say("proclaim: %s", fault(leader.Proclaim(ctx, "one more")))
	s.say("observed %q", (<-observed).Kvs[0].Value)
	answer, err := follower.Leader(ctx)
	if s.check("leader", err) {
		s.say("leader %q, created %v", answer.Kvs[0].Value, answer.Kvs[0].CreateRevision == leader.Rev())
	}
	s.say("resume: %s", fault(concurrency.ResumeElection(first, s.key("e"), leader.Key(), leader.Rev()).
		Proclaim(ctx, "resumed")))
	s.say("observed %q", (<-observed).Kvs[0].Value)
	s.say("the leader's session ends: %s", fault(first.Close()))
	s.say("elected: %s", fault(<-elected))
	s.say("observed %q", (<-observed).Kvs[0].Value)
	s.say("proclaim without office: %s", fault(leader.Proclaim(ctx, "late")))
	s.say("resign: %s", fault(follower.Resign(ctx)))
	_, err = leader.Leader(ctx)
	s.say("no leader: %s", fault(err))
}

// takeTurns panics unless the command in $STELE and this client each wait for the other.
func (s *scene) takeTurns(take, release func(context.Context) error, words ...string) {
	must := func(what string, holds bool) {
		if !holds {
			panic(words[0] + ": expected that " + what)
		}
		s.say("%s: %s", words[0], what)
	}
	must("the client holds", take(s.ctx) == nil)
	command := exec.CommandContext(s.ctx, os.Getenv("STELE"), append(words, "--endpoints", s.endpoints[0])...)
	output, err := command.StdoutPipe()
	must("stele starts", err == nil && command.Start() == nil)
	defer command.Process.Kill()
	printed := make(chan bool, 1)
	go func() { printed <- bufio.NewScanner(output).Scan() }()
	twoInQueue := func() bool {
		answer, err := s.client.Get(s.ctx, words[1]+"/", clientv3.WithPrefix())
		time.Sleep(200 * time.Millisecond)
		return err == nil && answer.Count == 2
	}
	must("stele waits", eventually(twoInQueue) && len(printed) == 0)
	must("stele follows", release(s.ctx) == nil && <-printed)
	taken := make(chan error, 1)
	go func() { taken <- take(s.ctx) }()
	must("the client waits", eventually(twoInQueue) && len(taken) == 0)
	must("stele ends", command.Process.Signal(os.Interrupt) == nil && command.Wait() == nil)
	must("the client follows", <-taken == nil)
}

func playBesideStele(s *scene) {
	session := s.session()
	defer session.Close()
	mutex := concurrency.NewMutex(session, s.key("lock"))
	s.takeTurns(mutex.Lock, mutex.Unlock, "lock", s.key("lock"))
	election := concurrency.NewElection(session, s.key("e"))
	campaign := func(ctx context.Context) error { return election.Campaign(ctx, "go") }
	s.takeTurns(campaign, election.Resign, "elect", s.key("e"), "stele")
}

func playStm(s *scene) {
	s.stayWithOne()
	for i := 0; i < 5; i++ {
		s.put(fmt.Sprint("account", i), "100")
	}
	levels := []concurrency.Isolation{concurrency.SerializableSnapshot, concurrency.Serializable,
		concurrency.RepeatableReads}
	for _, level := range levels {
		var group sync.WaitGroup
		for i := 0; i < 10; i++ {
			group.Add(1)
			go func(i int) {
				defer group.Done()
				from, to := s.key(fmt.Sprint("account", i%5)), s.key(fmt.Sprint("account", (i*3+1)%5))
				_, err := concurrency.NewSTM(s.client, func(stm concurrency.STM) error {
					if from == to {
						return nil
					}
					have, _ := strconv.Atoi(stm.Get(from))
					other, _ := strconv.Atoi(stm.Get(to))
					stm.Put(from, strconv.Itoa(have-i))
					stm.Put(to, strconv.Itoa(other+i))
					return nil
				}, concurrency.WithIsolation(level), concurrency.WithPrefetch(from), concurrency.WithAbortContext(s.ctx))
				s.check("stm", err)
			}(i)
		}
		group.Wait()
		answer, err := s.client.Get(s.ctx, s.key("account"), clientv3.WithPrefix())
		if s.check("get", err) {
			sum := 0
			var values []string
			for _, kv := range answer.Kvs {
				value, _ := strconv.Atoi(string(kv.Value))
				sum += value
				values = append(values, string(kv.Value))
			}
			s.say("level %d: sum %d of %v", level, sum, values)
		}
	}
	_, err := concurrency.NewSTM(s.client, func(stm concurrency.STM) error {
		s.say("read %q, revision %s", stm.Get(s.key("none")), s.since(stm.Rev(s.key("none"))))
		stm.Del(s.key("account0"))
		return nil
	})
	s.say("delete: %s", fault(err))
	s.get("deleted", "account0", clientv3.WithCountOnly())
}

func playRecipes(s *scene) {
	queue := recipe.NewQueue(s.client, s.key("queue"))
	for _, item := range []string{"a", "b", "c"} {
		s.check("enqueue", queue.Enqueue(item))
	}
	for i := 0; i < 3; i++ {
		item, err := queue.Dequeue()
		s.say("dequeued %q %s", item, fault(err))
	}
	waited := make(chan string)
	go func() {
		item, _ := queue.Dequeue()
		waited <- item
	}()
	s.check("enqueue", queue.Enqueue("late"))
	s.say("waited for %q", <-waited)
	important := recipe.NewPriorityQueue(s.client, s.key("important"))
	for i, item := range []string{"third", "first", "second"} {
		s.check("enqueue", important.Enqueue(item, []uint16{9, 1, 5}[i]))
	}
	for i := 0; i < 3; i++ {
		item, err := important.Dequeue()
		s.say("dequeued %q %s", item, fault(err))
	}

	barrier := recipe.NewBarrier(s.client, s.key("barrier"))
	s.say("hold: %s", fault(barrier.Hold()))
	s.say("hold again: %s", fault(barrier.Hold()))
	released := make(chan error)
	go func() { released <- recipe.NewBarrier(s.client, s.key("barrier")).Wait() }()
	s.say("release: %s", fault(barrier.Release()))
	s.say("waited: %s", fault(<-released))

	var group sync.WaitGroup
	var mutex sync.Mutex
	var errors []string
	for i := 0; i < 4; i++ {
		group.Add(1)
		go func() {
			defer group.Done()
			session := s.session()
			defer session.Close()
			both := recipe.NewDoubleBarrier(session, s.key("both"), 4)
			enter, leave := both.Enter(), both.Leave()
			mutex.Lock()
			defer mutex.Unlock()
			errors = append(errors, fault(enter)+", "+fault(leave))
		}()
	}
	group.Wait()
	sort.Strings(errors)
	s.say("double barrier: %v", errors)

	reader, writer := s.session(), s.session()
	defer reader.Close()
	defer writer.Close()
	reading, writing := recipe.NewRWMutex(reader, s.key("rw")), recipe.NewRWMutex(writer, s.key("rw"))
	s.say("read lock: %s", fault(reading.RLock()))
	locked := make(chan error)
	go func() { locked <- writing.Lock() }()
	s.say("read unlock: %s", fault(reading.RUnlock()))
	s.say("write lock: %s", fault(<-locked))
	s.say("write unlock: %s", fault(writing.Unlock()))
}
