// Writes a list of bulk_lists.py with the Go module, and prints the code of each outcome.
//
// usage: write_list KUBECONFIG NAMESPACE RUN_ID FILE
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/tools/clientcmd"

	"martlet.dev/bulk"
)

type listed struct {
	Action, Version, Resource, Name string
	Body                            json.RawMessage
}

func (l listed) operation() bulk.Operation {
	target := bulk.Target{Resource: must(schema.ParseGroupVersion(l.Version)).WithResource(l.Resource), Name: l.Name}
	switch l.Action {
	case "patch":
		return bulk.Patch{Target: target, Data: l.Body}
	case "delete":
		return bulk.Delete{Target: target}
	}
	object, _, err := scheme.Codecs.UniversalDeserializer().Decode(l.Body, nil, nil)
	return bulk.Create{Object: must(object, err)}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	var list []listed
	must(0, json.Unmarshal(must(os.ReadFile(os.Args[4])), &list))
	var operations []bulk.Operation
	for _, one := range list {
		operations = append(operations, one.operation())
	}
	config := must(clientcmd.BuildConfigFromFlags("", os.Args[1]))
	client := must(bulk.NewForConfig(config, bulk.Options{BatchSize: 20, RetryFor: 5 * time.Minute}))
	options := bulk.WriteOptions{Namespace: os.Args[2], RunID: os.Args[3]}
	for outcome, err := range client.Submit(context.Background(), slices.Values(operations), options) {
		fmt.Println(must(outcome, err).Code)
	}
}
