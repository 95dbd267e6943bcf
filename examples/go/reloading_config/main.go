// Prints the settings under a prefix, and again after each change.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// printAndWait returns when the settings may have changed.
func printAndWait(client *clientv3.Client, prefix string) error {
	// WithRequireLeader ends the watch at a member that is cut off from the others.
	ctx, cancel := context.WithCancel(clientv3.WithRequireLeader(context.Background()))
	defer cancel()
	response, err := client.Get(ctx, prefix, clientv3.WithPrefix())
	if err != nil {
		return err
	}
	line := "settings:"
	for _, kv := range response.Kvs {
		line += fmt.Sprintf(" %s=%s", kv.Key[len(prefix):], kv.Value)
	}
	fmt.Println(line)
	// Starting right after the revision that was read misses no change.
	next := clientv3.WithRev(response.Header.Revision + 1)
	change := <-client.Watch(ctx, prefix, clientv3.WithPrefix(), next)
	return change.Err()
}

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: reloading_config ENDPOINTS PREFIX")
	}
	client, err := clientv3.New(clientv3.Config{Endpoints: strings.Split(os.Args[1], ",")})
	if err != nil {
		log.Fatal(err)
	}
	for {
		if err := printAndWait(client, os.Args[2]); err != nil {
			log.Print("retrying after: ", err)
			time.Sleep(time.Second)
		}
	}
}
