package bulk

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

func TestTheSharedCasesOfPrerequisites(t *testing.T) {
	directory := cmp.Or(os.Getenv("TEST_CASES"), "../../Tests/BulkTests/Cases")
	text, err := os.ReadFile(filepath.Join(directory, "prerequisites.txt"))
	if err != nil {
		t.Fatal(err)
	}
	kinds := map[string][]string{}
	for _, line := range strings.Split(string(text), "\n") {
		if line == "" || line[0] == '#' {
			continue
		}
		given, want, _ := strings.Cut(line, " | ")
		words := strings.Fields(given)
		lists := []string{strings.Join(words[1:], " ")}
		if words[0] == "kind" {
			kinds[words[2]] = words[1:]
			list := strings.ReplaceAll("V:Pod:a:1 V:Pod:b:1 V:K:a:x V:K:a:y V:Pod:a:2 V:Pod:b:2", ":K:", ":"+words[2]+":")
			lists = []string{strings.ReplaceAll(list, "V:", "create:"), strings.ReplaceAll(list, "V:", "delete:")}
		}
		for _, list := range lists {
			if got := strings.Trim(fmt.Sprint(roundsOf(t, list, kinds)), "[]"); got != want {
				t.Errorf("%s: got %s, want %s", list, got, want)
			}
		}
	}
}

func roundsOf(t *testing.T, list string, kinds map[string][]string) []int {
	client := &Client{codec: newCodec(runtime.NewScheme())}
	w := newWindow(Options{BatchSize: 100, BatchesInFlight: 1}, WriteOptions{Namespace: "default"})
	for index, word := range strings.Fields(list) {
		parts := strings.Split(word, ":")
		kind := kinds[parts[1]]
		object := &unstructured.Unstructured{Object: map[string]any{
			"apiVersion": kind[0], "kind": kind[1], "metadata": map[string]any{"namespace": parts[2], "name": parts[3]},
		}}
		resource := schema.FromAPIVersionAndKind(kind[0], "").GroupVersion().WithResource(kind[2])
		next, err := client.entry(map[string]Operation{
			"create": Create{Object: object},
			"apply":  Apply{Configuration: object},
			"delete": Delete{Target: Target{resource, parts[2], parts[3], ""}},
			"status": Patch{Target: Target{resource, parts[2], parts[3], "status"}},
		}[parts[0]], index, "run")
		if err != nil || next.rejection != nil {
			t.Fatal(word, err, next)
		}
		w.add(next)
	}
	rounds := make([]int, len(w.entries))
	for round := 1; len(w.ready) > 0; round++ {
		batch := w.takeBatch()
		for _, sent := range batch {
			rounds[sent.message.Id] = round
		}
		w.finish(batch, make([]Outcome, len(batch)))
	}
	return rounds
}
