// A batch system's client, for tools/bench bulk. It takes Jobs through some steps with client-go or the bulk client, and
// prints a line of JSON for each step.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"log"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
	"unsafe"

	batchv1 "k8s.io/api/batch/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"martlet.dev/bulk"
)

const (
	goroutines = 64
	atomicSize = 500
)

var (
	kubeconfig   = flag.String("kubeconfig", "", "the cluster")
	pids         = flag.String("pids", "", "the processes of the servers, separated by commas")
	way          = flag.String("way", "bulk", "rest, bulk, atomic, or print for the Jobs in JSON")
	namespace    = flag.String("namespace", "default", "an empty namespace")
	count        = flag.Int("jobs", 5000, "the number of Jobs")
	areSimilar   = flag.Bool("similar", false, "all Jobs have the same requests and number of variables")
	isRestricted = flag.Bool("restricted", false, "the Jobs meet the restricted Pod Security Standard")

	ctx        = context.Background()
	resource   = batchv1.SchemeGroupVersion.WithResource("jobs")
	labelPatch = []byte(`{"metadata":{"labels":{"seen":"yes"}}}`)
	background = metav1.DeletePropagationBackground
)

// The arguments after the flags are steps: create, read, patch and delete.
func main() {
	flag.Parse()
	jobs := make([]*batchv1.Job, *count)
	for number := range jobs {
		jobs[number] = newJob(number)
	}
	output := json.NewEncoder(os.Stdout)
	if *way == "print" {
		check(output.Encode(jobs))
		return
	}
	config := must(clientcmd.BuildConfigFromFlags("", *kubeconfig))
	config.QPS, config.ContentType = -1, "application/vnd.kubernetes.protobuf"
	run := withBulk(config)
	if *way == "rest" {
		run = withREST(config)
	}
	for _, step := range flag.Args() {
		before, start := serverTime(), time.Now()
		run(step, jobs)
		check(output.Encode(map[string]any{
			"step": step, "per_s": float64(*count) / time.Since(start).Seconds(),
			"cpu_us": float64((serverTime() - before).Microseconds()) / float64(*count),
		}))
	}
}

func withREST(config *rest.Config) func(string, []*batchv1.Job) {
	client := must(kubernetes.NewForConfig(config)).BatchV1().Jobs(*namespace)
	return func(step string, jobs []*batchv1.Job) {
		if step == "read" {
			expectAll(len(must(client.List(ctx, metav1.ListOptions{})).Items))
			return
		}
		queue := make(chan *batchv1.Job)
		var workers sync.WaitGroup
		for range goroutines {
			workers.Add(1)
			go func() {
				defer workers.Done()
				for job := range queue {
					switch step {
					case "create":
						must(client.Create(ctx, job, metav1.CreateOptions{}))
					case "patch":
						must(client.Patch(ctx, job.Name, types.MergePatchType, labelPatch, metav1.PatchOptions{}))
					case "delete":
						check(client.Delete(ctx, job.Name, metav1.DeleteOptions{PropagationPolicy: &background}))
					default:
						log.Fatalf("there is no step %s", step)
					}
				}
			}()
		}
		for _, job := range jobs {
			queue <- job
		}
		close(queue)
		workers.Wait()
	}
}

func withBulk(config *rest.Config) func(string, []*batchv1.Job) {
	client := must(bulk.NewForConfig(config, bulk.Options{}))
	return func(step string, jobs []*batchv1.Job) {
		if step == "read" {
			expectAll(len(must(client.Read(ctx, bulk.Selection{Resource: resource, Namespace: *namespace})).Objects))
			return
		}
		var operations []bulk.Operation
		for _, job := range jobs {
			target := bulk.Target{Resource: resource, Namespace: job.Namespace, Name: job.Name}
			switch step {
			case "create":
				operations = append(operations, bulk.Create{Object: job})
			case "patch":
				operations = append(operations, bulk.Patch{Target: target, Data: labelPatch})
			case "delete":
				operations = append(operations, bulk.Delete{Target: target, PropagationPolicy: background})
			default:
				log.Fatalf("there is no step %s", step)
			}
		}
		options, size, done := bulk.WriteOptions{Atomic: *way == "atomic"}, len(jobs), 0
		if options.Atomic {
			size = atomicSize
		}
		for part := range slices.Chunk(operations, size) {
			done += len(must(client.Write(ctx, part, options)))
		}
		expectAll(done)
	}
}

// serverTime reads the clocks that clock_getcpuclockid(3) would return. /proc counts in steps of 10 ms.
func serverTime() (sum time.Duration) {
	for _, pid := range strings.Split(*pids, ",") {
		var now syscall.Timespec
		clock := ^must(strconv.Atoi(pid))<<3 | 2
		if _, _, failure := syscall.Syscall(syscall.SYS_CLOCK_GETTIME, uintptr(clock), uintptr(unsafe.Pointer(&now)), 0); failure != 0 {
			log.Fatalf("the CPU time of process %s cannot be read: %v", pid, failure)
		}
		sum += time.Duration(now.Nano())
	}
	return sum
}

func expectAll(found int) {
	if found != *count {
		log.Fatalf("%d Jobs instead of %d", found, *count)
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}
