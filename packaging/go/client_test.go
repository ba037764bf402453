package bulk_test

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"k8s.io/client-go/rest"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"martlet.dev/bulk"
)

func writeWith(config *rest.Config, options bulk.Options, operations ...bulk.Operation) error {
	_, err := must(bulk.NewForConfig(config, options)).Write(ctx, operations, bulk.WriteOptions{})
	return err
}

func TestACredentialPluginRunsAgainWhenItsTokenIsRejected(t *testing.T) {
	const version = "client.authentication.k8s.io/v1"
	script := `if [ -e "$0/ran" ]; then token=secret; else token=expired; fi; touch "$0/ran"
		printf '{"apiVersion": "%s", "kind": "ExecCredential", "status": {"token": "%s"}}' "$1" $token`
	config := rest.AnonymousClientConfig(server.config())
	config.ExecProvider = &clientcmdapi.ExecConfig{
		APIVersion: version, Command: "sh", Args: []string{"-c", script, t.TempDir(), version}, InteractiveMode: "Never",
	}
	expect(t, writeWith(config, bulk.Options{}, create("")), nil)
}

func TestAWrongTokenOrServerNameIsNotRetried(t *testing.T) {
	patient := bulk.Options{RetryFor: time.Hour}
	config := rest.AnonymousClientConfig(server.config())
	config.BearerToken = "wrong"
	expect(t, bulk.CodeOf(writeWith(config, patient, create(""))), bulk.Unauthenticated)
	config.ServerName = "other.example"
	expectError(t, writeWith(config, patient, create("")), "x509")
}

// dialing returns a config whose first connection goes to another address, and the number of its connections.
func dialing(first string) (*rest.Config, *atomic.Int32) {
	var count atomic.Int32
	config := server.config()
	config.Dial = func(_ context.Context, network, address string) (net.Conn, error) {
		if count.Add(1) == 1 {
			address = first
		}
		return net.Dial(network, address)
	}
	return config, &count
}

func TestAFirstConnectionIsRetriedIfItIsClosedButNotIfItIsRefused(t *testing.T) {
	failed := must(net.Listen("tcp", "127.0.0.1:0"))
	go func() { must(failed.Accept()).Close() }()
	config, count := dialing(failed.Addr().String())
	// The first attempt was not sent, so it leaves no doubt.
	expectError(t, writeWith(config, bulk.Options{}, create("B")), "1 rejected in total")
	expect(t, count.Load(), 2)
	check(failed.Close())
	config, count = dialing(failed.Addr().String())
	expectError(t, writeWith(config, bulk.Options{}, create("")), "connection refused")
	expect(t, count.Load(), 1)
}

func TestAServerThatDiesDuringTheFirstCallIsAwaited(t *testing.T) {
	dying := httptest.NewTLSServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		panic(http.ErrAbortHandler)
	}))
	defer dying.Close()
	var count atomic.Int32
	config := server.config()
	config.Insecure = true
	config.CAData = nil
	config.CAFile = ""
	config.Dial = func(_ context.Context, network, address string) (net.Conn, error) {
		switch count.Add(1) {
		case 1:
			address = dying.Listener.Addr().String()
		case 2:
			return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
		}
		return net.Dial(network, address)
	}
	expect(t, writeWith(config, bulk.Options{}, create("")), nil)
	expect(t, count.Load(), 3)
}

func TestImpersonationApplies(t *testing.T) {
	config := server.config()
	config.Impersonate.UserName = "nobody"
	expectError(t, writeWith(config, bulk.Options{}, create("")), `User "nobody" cannot create`)
}

func TestWarningsReachTheHandlerOnce(t *testing.T) {
	var output strings.Builder
	config := server.config()
	config.WarningHandler = rest.NewWarningWriter(&output, rest.WarningWriterOptions{})
	typo := bulk.Create{
		Object: parse(`{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"generateName": "a"}, "dta": {}}`),
	}
	expectError(t, writeWith(config, bulk.Options{}, typo), `unknown field "dta"`)
	expect(t, writeWith(config, bulk.Options{FieldValidation: "Warn"}, typo, typo), nil)
	expect(t, output.String(), "Warning: unknown field \"dta\"\n")
}

func TestOtherServersGetAnExplanationAndRetriesEnd(t *testing.T) {
	unavailable := func(writer http.ResponseWriter, _ *http.Request) {
		writer.Header().Set("Content-Type", "application/grpc")
		writer.Header().Set("Grpc-Status", "14")
		writer.Header().Set("Grpc-Message", "100%25 busy")
	}
	for text, handler := range map[string]http.HandlerFunc{"not have Martlet's": http.NotFound, "100% busy": unavailable} {
		other := httptest.NewTLSServer(handler)
		defer other.Close()
		config := &rest.Config{Host: other.URL, Transport: other.Client().Transport}
		expectError(t, writeWith(config, bulk.Options{RetryFor: 200 * time.Millisecond}, create("")), text)
	}
}
