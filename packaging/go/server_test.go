package bulk_test

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"martlet.dev/bulk"
	bulkv1 "martlet.dev/bulk/v1"
)

// The tests share one `martlet serve` from the PATH, which keeps its address and its data across restarts.
var server testServer

var (
	ctx        = context.Background()
	configMaps = corev1.SchemeGroupVersion.WithResource("configmaps")
)

type testServer struct {
	directory, address string
	process            *exec.Cmd
}

func TestMain(m *testing.M) {
	server.directory = must(os.MkdirTemp("", "martlet-go-"))
	defer os.RemoveAll(server.directory)
	check(os.WriteFile(filepath.Join(server.directory, "tokens"), []byte("secret,admin,1,system:masters\n"), 0o600))
	server.address = cmp.Or(os.Getenv("TEST_SERVER_ADDRESS"), "127.0.0.1:0")
	server.start()
	defer server.stop(syscall.SIGKILL)
	m.Run()
}

func (s *testServer) start() {
	s.process = exec.Command("martlet", "serve", "--data-dir=data", "--token-auth-file=tokens", "--listen", s.address,
		"--disable=controllers,scheduler")
	s.process.Dir = s.directory
	s.process.Stderr = os.Stderr
	s.process.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	output := must(s.process.StdoutPipe())
	check(s.process.Start())
	must(fmt.Sscanf(must(bufio.NewReader(output).ReadString('\n')), "ready https://%s", &s.address))
}

func (s *testServer) stop(signal os.Signal) {
	check(s.process.Process.Signal(signal))
	must(s.process.Process.Wait())
}

func (s *testServer) restart(signal os.Signal) {
	s.stop(signal)
	s.start()
}

func (s *testServer) kubeconfig() string { return filepath.Join(s.directory, "data/admin.kubeconfig") }

func (s *testServer) config() *rest.Config {
	return must(clientcmd.BuildConfigFromFlags("", s.kubeconfig()))
}

// fixture is a client with a new namespace.
type fixture struct {
	*bulk.Client
	options bulk.WriteOptions
	maps    bulk.Selection
	// If it is set, intercept handles each batch. send passes the batch to the server.
	intercept func(batch *bulkv1.Batch, send sender) (*http.Response, error)
}

type sender func() (*http.Response, error)
type transport func(*http.Request) (*http.Response, error)

func (t transport) RoundTrip(request *http.Request) (*http.Response, error) { return t(request) }

func setUp() *fixture {
	f := &fixture{}
	config := server.config()
	config.Wrap(func(next http.RoundTripper) http.RoundTripper {
		return transport(func(request *http.Request) (*http.Response, error) {
			if f.intercept == nil || !strings.HasSuffix(request.URL.Path, "/WriteOnce") {
				return next.RoundTrip(request)
			}
			batch := &bulkv1.Batch{}
			check(proto.Unmarshal(must(io.ReadAll(must(request.GetBody())))[5:], batch))
			return f.intercept(batch, func() (*http.Response, error) { return next.RoundTrip(request) })
		})
	})
	f.Client = must(bulk.NewForConfig(config, bulk.Options{BatchSize: 10, RetryFor: 10 * time.Minute}))
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: "test-"}}
	f.options.Namespace = must(f.write(bulk.Create{Object: namespace}))[0].Name
	f.maps = bulk.Selection{Resource: configMaps, Namespace: f.options.Namespace}
	return f
}

func (f *fixture) write(operations ...bulk.Operation) ([]bulk.Outcome, error) {
	return f.Write(ctx, operations, f.options)
}

func (f *fixture) count() int { return len(must(f.Read(ctx, f.maps)).Objects) }

func configMap(name, value string) *corev1.ConfigMap {
	return &corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{Name: name, GenerateName: "map-"}, Data: map[string]string{"key": value},
	}
}

func create(name string) bulk.Operation  { return bulk.Create{Object: configMap(name, "")} }
func creates(count int) []bulk.Operation { return slices.Repeat([]bulk.Operation{create("")}, count) }
func target(name string) bulk.Target     { return bulk.Target{Resource: configMaps, Name: name} }

func codes(outcomes []bulk.Outcome) (codes []int) {
	for _, outcome := range outcomes {
		codes = append(codes, outcome.Code)
	}
	return codes
}

// respond returns a result of less than 256 bytes.
func respond(outcomes ...*bulkv1.Outcome) (*http.Response, error) {
	data := must(proto.Marshal(&bulkv1.BatchResult{Outcomes: outcomes}))
	return &http.Response{
		StatusCode:    http.StatusOK,
		Header:        http.Header{"Content-Type": {"application/grpc"}},
		Body:          io.NopCloser(bytes.NewReader(append([]byte{0, 0, 0, 0, byte(len(data))}, data...))),
		Trailer:       http.Header{"Grpc-Status": {"0"}},
		ContentLength: -1,
	}, nil
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func expect[T any](t *testing.T, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("got %v, want %v", got, want)
	}
}

func expectError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("got the error %v, want one with %q", err, text)
	}
}
