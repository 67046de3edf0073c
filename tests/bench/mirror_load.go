// The Go side of client_calls.py: loads the keys below "cache/" into a map with etcd's package mirror, and prints
// the milliseconds that it took. Arguments: the endpoints, and the number of keys to expect.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/mirror"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	client, err := clientv3.New(clientv3.Config{Endpoints: strings.Split(os.Args[1], ",")})
	check(err)
	_, err = client.Get(ctx, "connect")
	check(err)

	start := time.Now()
	keys := map[string][]byte{}
	pages, failures := mirror.NewSyncer(client, "cache/", 0).SyncBase(ctx)
	for page := range pages {
		for _, kv := range page.Kvs {
			keys[string(kv.Key)] = kv.Value
		}
	}
	check(<-failures)
	fmt.Printf("%.1f\n", time.Since(start).Seconds()*1000)
	if strconv.Itoa(len(keys)) != os.Args[2] {
		log.Fatalf("%d keys", len(keys))
	}
}
