package bulk_test

import (
	"iter"
	"os/exec"
	"syscall"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/watch"

	"martlet.dev/bulk"
)

// follow returns a function that waits for the next event.
func (f *fixture) follow(t *testing.T, resourceVersion string) func() bulk.Event {
	next, stop := iter.Pull2(f.Follow(ctx, resourceVersion, f.maps))
	t.Cleanup(stop)
	return func() bulk.Event {
		event, err, _ := next()
		return must(event, err)
	}
}

func TestFollowingContinuesAfterARestart(t *testing.T) {
	f := setUp()
	must(f.write(create("a")))
	next := f.follow(t, "")
	expect(t, len(next().(bulk.Snapshot).Objects), 1)
	server.restart(syscall.SIGKILL)
	must(f.write(create("b"), bulk.Delete{Target: target("b")}))
	for _, want := range []watch.EventType{watch.Added, watch.Deleted} {
		change := next().(bulk.Change)
		expect(t, change.Type, want)
		expect(t, change.Object.(*corev1.ConfigMap).Name, "b")
	}
}

func TestFollowingBeginsAtAVersionOrWithANewSnapshot(t *testing.T) {
	f := setUp()
	version := must(f.Read(ctx, f.maps)).ResourceVersion
	must(f.write(create("a"), create("b")))
	expect(t, f.follow(t, version)().(bulk.Change).Type, watch.Added)
	check(exec.Command("martlet", "store", "compact", "--kubeconfig", server.kubeconfig()).Run())
	server.restart(syscall.SIGKILL)
	expect(t, len(f.follow(t, version)().(bulk.Snapshot).Objects), 2)
}

func TestEachChangeIsAPosition(t *testing.T) {
	f := setUp()
	version := must(f.Read(ctx, f.maps)).ResourceVersion
	must(f.write(create("a"), create("b"), create("c")))
	seen := map[string]bool{}
	for range 3 {
		change := f.follow(t, version)().(bulk.Change)
		seen[change.Object.(*corev1.ConfigMap).Name] = true
		version = change.ResourceVersion
	}
	expect(t, len(seen), 3)
}
