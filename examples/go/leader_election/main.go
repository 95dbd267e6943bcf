// Elects one leader among the copies of a service. It exits when it loses the leadership.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

func lead(ctx context.Context, session *concurrency.Session, prefix, name string) error {
	election := concurrency.NewElection(session, prefix)
	fmt.Println(name, "waits")
	if err := election.Campaign(ctx, name); err != nil {
		return err
	}
	fmt.Println(name, "leads")
	// The comparison stops a leader that was replaced while it was paused.
	stillLeads := clientv3.Compare(clientv3.CreateRevision(election.Key()), "=", election.Rev())
	work := clientv3.OpPut("scheduler/last-run-by", name)
	for {
		response, err := session.Client().Txn(ctx).If(stillLeads).Then(work).Commit()
		if err != nil {
			return err
		}
		if !response.Succeeded {
			return errors.New("the leadership is lost")
		}
		time.Sleep(time.Second)
	}
}

func main() {
	if len(os.Args) != 4 {
		log.Fatal("usage: leader_election ENDPOINTS ELECTION NAME")
	}
	client, err := clientv3.New(clientv3.Config{Endpoints: strings.Split(os.Args[1], ",")})
	if err != nil {
		log.Fatal(err)
	}
	session, err := concurrency.NewSession(client, concurrency.WithTTL(10))
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	err = lead(ctx, session, os.Args[2], os.Args[3])
	session.Close() // The successor need not wait for the TTL.
	if ctx.Err() == nil {
		log.Fatal(err)
	}
}
