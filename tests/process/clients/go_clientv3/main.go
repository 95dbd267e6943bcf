// Drives Go's official client of the etcd v3 API through its uses and prints what it saw, with
// everything that may differ between two servers left out or counted from where a scene began.
// The same lines come from every server that a client cannot tell from etcd.
//
// usage: go_clientv3 ENDPOINT... [--scene NAME]
//
// A line that begins with '@' asks whoever started the program for something ("@kill 1",
// "@start 1"), and a line on standard input says that it was done.
package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"go.etcd.io/etcd/clientv3"
	"google.golang.org/grpc/status"
)

const patience = 30 * time.Second

// A scene is one program of the client with keys of its own.
type scene struct {
	name      string
	endpoints []string
	client    *clientv3.Client
	ctx       context.Context
	start     int64
	names     map[int64]string
}

var scenes = []struct {
	name string
	play func(*scene)
}{
	{"kv", playKv},
	{"ranges", playRanges},
	{"pages", playPages},
	{"txn", playTxn},
	{"limits", playLimits},
	{"compaction", playCompaction},
	{"watch", playWatch},
	{"watch-many", playManyWatches},
	{"watch-fragments", playFragments},
	{"watch-progress", playProgress},
	{"lease", playLease},
	{"lease-expiry", playLeaseExpiry},
	{"session", playSession},
	{"mutex", playMutex},
	{"election", playElection},
	{"beside-stele", playBesideStele},
	{"stm", playStm},
	{"recipes", playRecipes},
	{"namespace", playNamespace},
	{"ordering", playOrdering},
	{"leasing", playLeasing},
	{"mirror", playMirror},
	{"naming", playNaming},
	{"cluster", playCluster},
	{"maintenance", playMaintenance},
	{"auth", playAuth},
	{"failover", playFailover},
}

var answers = bufio.NewReader(os.Stdin)

func main() {
	var endpoints []string
	only := ""
	for i := 1; i < len(os.Args); i++ {
		if os.Args[i] == "--scene" {
			i++
			only = os.Args[i]
		} else {
			endpoints = append(endpoints, os.Args[i])
		}
	}
	for _, each := range scenes {
		if only == "" || only == each.name {
			fmt.Printf("== %s\n", each.name)
			began := time.Now()
			run(each.name, endpoints, each.play)
			fmt.Fprintf(os.Stderr, "%s %.2f s\n", each.name, time.Since(began).Seconds())
		}
	}
}

func run(name string, endpoints []string, play func(*scene)) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*patience)
	defer cancel()
	s := &scene{name: name, endpoints: endpoints, ctx: ctx, names: map[int64]string{}}
	s.client = s.connect(clientv3.Config{})
	defer func() { s.client.Close() }()
	answer, err := s.client.Get(ctx, "/")
	if err != nil {
		s.say("the scene does not begin: %v", err)
		return
	}
	s.start = answer.Header.Revision
	play(s)
}

// connect makes another client of all endpoints, unless `config` names some.
func (s *scene) connect(config clientv3.Config) *clientv3.Client {
	if len(config.Endpoints) == 0 {
		config.Endpoints = s.endpoints
	}
	config.DialTimeout = 5 * time.Second
	client, err := clientv3.New(config)
	if err != nil {
		s.say("no client: %v", err)
		panic(err)
	}
	return client
}

// stayWithOne has the scene speak to one member from now on: a serializable read of another may not
// know yet of what the scene has just written.
func (s *scene) stayWithOne() {
	s.client.Close()
	s.client = s.connect(clientv3.Config{Endpoints: s.endpoints[:1]})
}

// catchUp returns when every member has applied all acknowledged writes.
func (s *scene) catchUp() {
	for _, endpoint := range s.endpoints {
		client := s.connect(clientv3.Config{Endpoints: []string{endpoint}})
		_, err := client.Get(s.ctx, s.key("any"))
		s.check("catch up", err)
		client.Close()
	}
}

func (s *scene) say(format string, arguments ...interface{}) {
	fmt.Printf("%s: %s\n", s.name, fmt.Sprintf(format, arguments...))
}

func (s *scene) key(name string) string { return "/" + s.name + "/" + name }

// short is the key without the scene's prefix.
func (s *scene) short(key []byte) string {
	return fmt.Sprintf("%q", strings.TrimPrefix(string(key), "/"+s.name+"/"))
}

// since counts a revision from the scene's beginning.
func (s *scene) since(revision int64) string {
	if revision == 0 {
		return "none"
	}
	return fmt.Sprintf("%+d", revision-s.start)
}

// lease gives an id a name, in the order in which ids are shown.
func (s *scene) lease(id int64) string {
	if id == 0 {
		return "none"
	}
	if s.names[id] == "" {
		s.names[id] = fmt.Sprintf("lease%d", len(s.names))
	}
	return s.names[id]
}

// fault is what a program sees of an error: its text, type and code.
func fault(err error) string {
	if err == nil {
		return "ok"
	}
	return fmt.Sprintf("%T %v (%v)", err, err, status.Code(err))
}

func (s *scene) check(what string, err error) bool {
	if err != nil {
		s.say("%s: %s", what, fault(err))
	}
	return err == nil
}

// ask has the caller do something to the servers.
func ask(what string) {
	fmt.Printf("@%s\n", what)
	if _, err := answers.ReadString('\n'); err != nil {
		panic("nobody answers: " + err.Error())
	}
}

// eventually waits for a fact, and says whether it came.
func eventually(fact func() bool) bool {
	for deadline := time.Now().Add(patience); time.Now().Before(deadline); {
		if fact() {
			return true
		}
		time.Sleep(10 * time.Millisecond)
	}
	return false
}
