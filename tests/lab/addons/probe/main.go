// Command probe tests the network from inside a pod.
//
//	probe serve           responds to HTTP requests on port 8080 with the name of its node
//	probe get ADDRESS...  prints the response of the probe at each address
//	probe resolve NAME    prints the addresses of a DNS name
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"strings"
	"time"
)

const (
	port    = "8080"
	timeout = 3 * time.Second
)

func main() {
	log.SetFlags(0)
	switch args := os.Args[1:]; {
	case len(args) == 1 && args[0] == "serve":
		serve()
	case len(args) > 1 && args[0] == "get":
		for _, address := range args[1:] {
			get(address)
		}
	case len(args) == 2 && args[0] == "resolve":
		resolve(args[1])
	default:
		log.Fatal("usage: probe serve | get ADDRESS... | resolve NAME")
	}
}

func serve() {
	http.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, os.Getenv("NODE_NAME")) })
	log.Fatal(http.ListenAndServe(":"+port, nil))
}

func get(address string) {
	client := http.Client{Timeout: timeout}
	response, err := client.Get("http://" + net.JoinHostPort(address, port))
	if err != nil {
		log.Fatal(err)
	}
	defer response.Body.Close()
	if _, err := io.Copy(os.Stdout, response.Body); err != nil {
		log.Fatal(err)
	}
}

func resolve(name string) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	addresses, err := net.DefaultResolver.LookupHost(ctx, name)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(strings.Join(addresses, "\n"))
}
