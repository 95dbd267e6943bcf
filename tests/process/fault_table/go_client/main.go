// etcd's Go client in the table of faults. ../clients.py describes its arguments and lines.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/etcdserver/api/v3rpc/rpctypes"
)

const (
	deadline        = 5 * time.Second
	leaseSeconds    = 20
	renewalInterval = 2 * time.Second
)

func connect(endpoints ...string) *clientv3.Client {
	// The keep-alive times are those of Kubernetes.
	client, err := clientv3.New(clientv3.Config{Endpoints: endpoints,
		DialKeepAliveTime: 30 * time.Second, DialKeepAliveTimeout: 10 * time.Second})
	if err != nil {
		log.Fatal(err)
	}
	return client
}

// watch begins at home, and may move to any endpoint afterwards.
func watch(ctx context.Context, name, home string, endpoints []string) {
	client := connect(home)
	responses := client.Watch(ctx, "watched", clientv3.WithCreatedNotify())
	<-responses
	client.SetEndpoints(endpoints...)
	go func() {
		var err error
		for response := range responses {
			err = response.Err()
			for _, event := range response.Events {
				fmt.Println("event", name, event.Kv.ModRevision)
			}
		}
		fmt.Println("ended", name, err)
	}()
}

func request(client *clientv3.Client, words []string) {
	ctx, cancel := context.WithTimeout(context.Background(), deadline)
	defer cancel()
	var err error
	if words[0] == "put" {
		_, err = client.Put(ctx, words[1], words[2])
	} else {
		_, err = client.Get(ctx, words[1])
	}
	if err != nil {
		fmt.Println("failed", words[0], err)
	} else {
		fmt.Println("ok", words[0])
	}
}

// holdLease never gives up, unlike KeepAlive, so that only the cluster can end the lease.
func holdLease(client *clientv3.Client) {
	lease, err := client.Grant(context.Background(), leaseSeconds)
	if err != nil {
		log.Fatal(err)
	}
	for range time.Tick(renewalInterval) {
		ctx, cancel := context.WithTimeout(context.Background(), renewalInterval)
		_, err := client.KeepAliveOnce(ctx, lease.ID)
		cancel()
		if err == rpctypes.ErrLeaseNotFound {
			fmt.Println("expired")
			return
		}
	}
}

func main() {
	endpoints := strings.Split(os.Args[1], ",")
	for i, home := range os.Args[2:] {
		ctx := context.Background()
		watch(ctx, fmt.Sprint("plain-", i), home, endpoints)
		watch(clientv3.WithRequireLeader(ctx), fmt.Sprint("hasleader-", i), home, endpoints)
	}
	go holdLease(connect(endpoints...))
	client := connect(endpoints...)
	fmt.Println("ready")
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		go request(client, strings.Fields(lines.Text()))
	}
}
