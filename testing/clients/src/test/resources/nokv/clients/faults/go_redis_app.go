// A producer and a worker with go-redis. ScriptApplication describes input and output.
package main

import (
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	redis "gopkg.in/redis.v5"
)

var name = os.Getenv("NAME")
var interval, _ = time.ParseDuration(os.Getenv("INTERVAL") + "ms")

func connect() *redis.Client {
	var addresses []string
	for _, port := range strings.Split(os.Getenv("PORTS"), ",") {
		addresses = append(addresses, "127.0.0.1:"+port)
	}
	if master := os.Getenv("MASTER"); master != "" {
		return redis.NewFailoverClient(&redis.FailoverOptions{MasterName: master, SentinelAddrs: addresses})
	}
	return redis.NewClient(&redis.Options{Addr: addresses[0]})
}

func produce(client *redis.Client, stop chan bool) {
	for number := 0; len(stop) == 0; number++ {
		job := fmt.Sprintf("job/%s/%d", name, number)
		fmt.Println("sent", job)
		if err := client.LPush([]string{name, name + "_backlog"}[number%2], job).Err(); err != nil {
			fmt.Println("failed", err)
		} else {
			fmt.Println("acknowledged", job)
		}
		time.Sleep(interval)
	}
}

func work(client *redis.Client) {
	for {
		if job, err := client.BRPopLPush(name, name+"_taken", time.Second).Result(); err != nil {
			time.Sleep(interval)
		} else {
			fmt.Println("ran", job)
			client.LRem(name+"_taken", 1, job)
		}
	}
}

func main() {
	client, stop := connect(), make(chan bool, 1)
	go produce(client, stop)
	go work(client)
	fmt.Scanln()
	stop <- true
	io.ReadAll(os.Stdin)
}
