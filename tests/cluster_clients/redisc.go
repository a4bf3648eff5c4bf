// The same as phpredis.php with redisc. usage: redisc PORT HOST
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"
	"github.com/mna/redisc"
)

func main() {
	cluster := redisc.Cluster{
		StartupNodes: []string{net.JoinHostPort(os.Args[2], os.Args[1])},
		DialOptions:  []redis.DialOption{redis.DialConnectTimeout(time.Second), redis.DialReadTimeout(time.Second)},
		CreatePool: func(address string, options ...redis.DialOption) (*redis.Pool, error) {
			return &redis.Pool{Dial: func() (redis.Conn, error) { return redis.Dial("tcp", address, options...) }}, nil
		},
	}
	// Without this, the first command races with a background refresh, which closes the pool of a startup node that is a replica.
	if err := cluster.Refresh(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		if reply, err := send(&cluster, strings.Fields(lines.Text())); err != nil {
			fmt.Println("error:", err)
		} else {
			json.NewEncoder(os.Stdout).Encode(reply)
		}
	}
}

func send(cluster *redisc.Cluster, words []string) (interface{}, error) {
	connection, err := redisc.RetryConn(cluster.Get(), 5, 10*time.Millisecond) // follows MOVED
	if err != nil {
		return nil, err
	}
	defer connection.Close()
	return connection.Do(words[0], redis.Args{}.AddFlat(words[1:])...)
}
