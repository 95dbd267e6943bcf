// Registers an instance of a service, or prints the instances whenever they change.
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

const usage = `usage:
  service_discovery ENDPOINTS register SERVICE NAME ADDRESS
  service_discovery ENDPOINTS watch SERVICE`

// register puts the key on a lease, so it also disappears if this process is killed.
func register(client *clientv3.Client, prefix, name, address string) error {
	session, err := concurrency.NewSession(client, concurrency.WithTTL(10))
	if err != nil {
		return err
	}
	defer session.Close()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	_, err = client.Put(ctx, prefix+name, address, clientv3.WithLease(session.Lease()))
	if err != nil {
		return err
	}
	fmt.Println("registered", name)
	select {
	case <-ctx.Done():
		return nil
	case <-session.Done():
		return errors.New("the lease has expired")
	}
}

// printAndWait returns when the instances may have changed.
func printAndWait(client *clientv3.Client, prefix string) error {
	ctx, cancel := context.WithCancel(clientv3.WithRequireLeader(context.Background()))
	defer cancel()
	response, err := client.Get(ctx, prefix, clientv3.WithPrefix())
	if err != nil {
		return err
	}
	line := "instances:"
	for _, kv := range response.Kvs {
		line += fmt.Sprintf(" %s=%s", kv.Key[len(prefix):], kv.Value)
	}
	fmt.Println(line)
	next := clientv3.WithRev(response.Header.Revision + 1)
	change := <-client.Watch(ctx, prefix, clientv3.WithPrefix(), next)
	return change.Err()
}

func main() {
	registers := len(os.Args) == 6 && os.Args[2] == "register"
	watches := len(os.Args) == 4 && os.Args[2] == "watch"
	if !registers && !watches {
		log.Fatal(usage)
	}
	client, err := clientv3.New(clientv3.Config{Endpoints: strings.Split(os.Args[1], ",")})
	if err != nil {
		log.Fatal(err)
	}
	prefix := "services/" + os.Args[3] + "/"
	if registers {
		if err := register(client, prefix, os.Args[4], os.Args[5]); err != nil {
			log.Fatal(err)
		}
		return
	}
	for {
		if err := printAndWait(client, prefix); err != nil {
			log.Print("retrying after: ", err)
			time.Sleep(time.Second)
		}
	}
}
