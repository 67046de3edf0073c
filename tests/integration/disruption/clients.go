// Applications on etcd's Go client with its default settings. They print what they observe as the records of journal.py, and run
// until they are killed. Every retry and reconnection is the library's.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"strings"
	"time"

	"go.etcd.io/etcd/client/pkg/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

var (
	endpoints = flag.String("endpoints", "", "client URLs, separated by commas")
	interval  = flag.Duration("interval", 0, "time between two writes of an application")
	timeout   = flag.Duration("timeout", 0, "deadline of a request")
	ttl       = flag.Int64("ttl", 0, "seconds that a lease lasts")
	watchers  = flag.Int("watchers", 0, "clients that only watch: this many for each member, and for the whole cluster")
	arrivals  = flag.Duration("arrivals", 0, "time between two short watches; 0 for none")
	spare     = flag.String("spare", "", "client address of a member that is yet to be added; the applications know it too")
	pinned    = flag.Int("pinned", 0, "clients that only hold a lock, and know only the last member")
	rivals    = flag.String("rivals", "", "lock holders, separated by commas; if set, the program only waits for their locks")
	caFile    = flag.String("cacert", "", "CA file, for TLS")
	certFile  = flag.String("cert", "", "client certificate")
	keyFile   = flag.String("key", "", "its key")
)

func report(kind, name string, began time.Time, failure error) {
	reportSeconds(kind, name, time.Since(began).Seconds(), failure)
}

func reportSeconds(kind, name string, seconds float64, failure error) {
	record := map[string]any{"kind": kind, "name": name, "seconds": seconds}
	if failure != nil {
		record["error"] = failure.Error()
	}
	line, err := json.Marshal(record)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(string(line))
}

func connect(urls ...string) *clientv3.Client {
	config := clientv3.Config{Endpoints: urls}
	var err error
	if *caFile != "" {
		config.TLS, err = transport.TLSInfo{TrustedCAFile: *caFile, CertFile: *certFile, KeyFile: *keyFile}.ClientConfig()
		if err != nil {
			log.Fatal(err)
		}
	}
	client, err := clientv3.New(config)
	if err != nil {
		log.Fatal(err)
	}
	return client
}

// watch requires a leader, as etcdctl and Kubernetes do.
func watch(client *clientv3.Client, name, key string) {
	began := time.Now()
	reason := fmt.Errorf("the watch channel was closed")
	for response := range client.Watch(clientv3.WithRequireLeader(context.Background()), key, clientv3.WithCreatedNotify()) {
		if response.Err() != nil {
			reason = response.Err()
		} else if !response.IsProgressNotify() {
			report("watch", name, time.Now(), nil)
		}
	}
	report("watch", name, began, reason)
}

// shortWatch opens a watch on a stream of its own and closes it again. Only a rejection is recorded.
func shortWatch(client *clientv3.Client, name string) {
	began := time.Now()
	watcher := clientv3.NewWatcher(client)
	defer watcher.Close()
	response := <-watcher.Watch(clientv3.WithRequireLeader(context.Background()), "quiet", clientv3.WithCreatedNotify())
	if response.Err() != nil {
		report("watch", name, began, response.Err())
	}
}

// holdLock returns the reason for which the application no longer has its lease and lock.
func holdLock(client *clientv3.Client, name string) error {
	ctx, cancel := context.WithTimeout(context.Background(), *timeout)
	defer cancel()
	lease, err := client.Grant(ctx, *ttl)
	if err != nil {
		return err
	}
	reportSeconds("ttl", name, float64(lease.TTL), nil)
	session, err := concurrency.NewSession(client, concurrency.WithLease(lease.ID))
	if err != nil {
		return err
	}
	if err := concurrency.NewMutex(session, "lock/"+name).Lock(ctx); err != nil {
		return err
	}
	report("lease", name, time.Now(), nil)
	// A second subscriber sees the session's renewals, and causes none.
	renewals, err := client.KeepAlive(context.Background(), lease.ID)
	if err != nil {
		return err
	}
	for renewal := range renewals {
		reportSeconds("ttl", name, float64(renewal.TTL), nil)
		report("lease", name, time.Now(), nil)
	}
	return fmt.Errorf("the session ended")
}

// awaitLocks queues behind each holder, on a lease that outlasts the trial, and records when it gets that holder's lock.
func awaitLocks(client *clientv3.Client, holders []string) {
	session, err := concurrency.NewSession(client, concurrency.WithTTL(3600))
	if err != nil {
		log.Fatal(err)
	}
	for _, holder := range holders {
		go func(holder string) {
			for concurrency.NewMutex(session, "lock/"+holder).Lock(context.Background()) != nil {
				time.Sleep(100 * time.Millisecond)
			}
			report("rival", holder, time.Now(), nil)
		}(holder)
	}
	select {}
}

func write(client *clientv3.Client, name string) {
	ctx, cancel := context.WithTimeout(context.Background(), *timeout)
	defer cancel()
	began := time.Now()
	report("sent", name, began, nil)
	_, err := client.Put(ctx, "busy/"+name, "value")
	report("write", name, began, err)
}

func application(name string, urls []string) {
	client := connect(urls...)
	go watch(client, name+" busy", "busy/"+name)
	go watch(client, name+" quiet", "quiet")
	go func() { report("lease", name, time.Now(), holdLock(client, name)) }()
	for range time.Tick(*interval) {
		go write(client, name)
	}
}

func main() {
	flag.Parse()
	urls := strings.Split(*endpoints, ",")
	if *rivals != "" {
		awaitLocks(connect(urls...), strings.Split(*rivals, ","))
	}
	known := urls
	if *spare != "" {
		known = append([]string{*spare}, urls...)
	}
	for member, url := range urls {
		go application(fmt.Sprintf("go %d", member+1), known)
		for i := 0; i < *watchers; i++ {
			go watch(connect(url), fmt.Sprintf("go n%d %d", member+1, i), "quiet")
		}
		time.Sleep(*interval / time.Duration(len(urls)))
	}
	for i := 0; i < *watchers; i++ {
		go watch(connect(urls...), fmt.Sprintf("go any %d", i), "quiet")
	}
	for i := 1; i <= *pinned; i++ {
		go func(name string) {
			report("lease", name, time.Now(), holdLock(connect(urls[len(urls)-1]), name))
		}(fmt.Sprintf("go pinned %d", i))
		time.Sleep(time.Duration(*ttl) * time.Second / time.Duration(3**pinned)) // Spreads their renewals evenly.
	}
	client := connect(urls...)
	for now := range time.Tick(*arrivals) { // Blocks for ever if the interval is 0.
		go shortWatch(client, fmt.Sprintf("go short %d", now.UnixNano()))
	}
}
