// Creates the Jobs of bulk_trial.py with the Go module.
//
// usage: create_jobs KUBECONFIG NAMESPACE COUNT
package main

import (
	"cmp"
	"context"
	"log"
	"os"
	"strconv"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/tools/clientcmd"

	"martlet.dev/bulk"
)

func job(number int) *batchv1.Job {
	job := &batchv1.Job{}
	job.GenerateName = "task-"
	job.Spec.Template.Spec = corev1.PodSpec{
		RestartPolicy: corev1.RestartPolicyNever,
		Containers:    []corev1.Container{{Name: "main", Image: "task", Args: []string{strconv.Itoa(number)}}},
	}
	return job
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	client := must(bulk.NewForConfig(must(clientcmd.BuildConfigFromFlags("", os.Args[1])), bulk.Options{}))
	jobs := func(yield func(bulk.Operation) bool) {
		for number := range must(strconv.Atoi(os.Args[3])) {
			if !yield(bulk.Create{Object: job(number)}) {
				return
			}
		}
	}
	for outcome, err := range client.Submit(context.Background(), jobs, bulk.WriteOptions{Namespace: os.Args[2]}) {
		must(outcome, cmp.Or(err, outcome.Err))
	}
}
