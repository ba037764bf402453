package bulk

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"

	"google.golang.org/protobuf/proto"
	"k8s.io/client-go/rest"
)

const (
	contentType = "application/grpc"
	// A message begins with a compression flag and its length.
	prefixBytes     = 5
	messageBytesMax = 4 << 20
	// The JSON of a single object can exceed that limit.
	receivedBytesMax = 32 << 20
)

// connection makes gRPC calls with client-go's HTTP/2 transport. grpc-go cannot use that transport, which implements
// credential plugins, certificate rotation, proxies and impersonation.
type connection struct {
	client *http.Client
	server *url.URL
	// Until a call has reached the server, a failure may mean a wrong address or CA.
	wasReached atomic.Bool
}

func connect(config *rest.Config) (*connection, error) {
	config = rest.CopyConfig(config)
	config.DisableCompression = true
	config.UserAgent = cmp.Or(config.UserAgent, rest.DefaultKubernetesUserAgent())
	server, _, err := rest.DefaultServerUrlFor(config)
	if err != nil {
		return nil, err
	}
	if server.Scheme != "https" {
		return nil, fmt.Errorf("the server's address must begin with https://, but is %q", config.Host)
	}
	client, err := rest.HTTPClientFor(config)
	return &connection{client: client, server: server}, err
}

// open starts a call with one request message. The caller closes the stream.
func (c *connection) open(ctx context.Context, method string, message proto.Message) (*stream, error) {
	body, err := proto.MarshalOptions{}.MarshalAppend(make([]byte, prefixBytes), message)
	if err != nil {
		return nil, err
	}
	size := len(body) - prefixBytes
	if size > messageBytesMax {
		err := fmt.Errorf("the request has %d bytes, and the limit is %d: send less at once", size, messageBytesMax)
		return nil, &CallError{ResourceExhausted, err}
	}
	binary.BigEndian.PutUint32(body[1:], uint32(size))
	address := c.server.JoinPath("martlet.bulk.v1.Bulk", method).String()
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, address, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", contentType)
	request.Header.Set("Te", "trailers")
	client := *c.client
	if method == "Follow" {
		client.Timeout = 0
	}
	response, err := c.do(&client, request)
	if err != nil {
		return nil, &CallError{Unavailable, err}
	}
	if response.StatusCode != http.StatusOK || !strings.HasPrefix(response.Header.Get("Content-Type"), contentType) {
		response.Body.Close()
		return nil, notGRPC(response)
	}
	c.wasReached.Store(true)
	return &stream{response}, nil
}

// handshakeError is the failure of a request that was not sent, because its connection's TLS handshake failed.
type handshakeError struct{ error }

func (e handshakeError) Unwrap() error { return e.error }

func (c *connection) do(client *http.Client, request *http.Request) (*http.Response, error) {
	var hasTriedTLS, hasConnection atomic.Bool
	response, err := client.Do(request.WithContext(httptrace.WithClientTrace(request.Context(), &httptrace.ClientTrace{
		TLSHandshakeDone: func(tls.ConnectionState, error) { hasTriedTLS.Store(true) },
		GotConn:          func(httptrace.GotConnInfo) { hasConnection.Store(true) },
	})))
	if err != nil && hasConnection.Load() && !isMisconfiguration(err) {
		c.wasReached.Store(true)
	}
	if err != nil && hasTriedTLS.Load() && !hasConnection.Load() {
		return nil, handshakeError{err}
	}
	return response, err
}

// notGRPC explains the response of a proxy or of another API server.
func notGRPC(response *http.Response) error {
	err := fmt.Errorf("the server responded with %s", response.Status)
	switch response.StatusCode {
	case http.StatusUnauthorized:
		return &CallError{Unauthenticated, err}
	case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return &CallError{Unavailable, err}
	}
	const advice = "use a Martlet server over HTTP/2, or client-go"
	return &CallError{Unimplemented, fmt.Errorf("the server does not have Martlet's bulk service (%s): %s", response.Status, advice)}
}

// renewCredentials sends a REST request. client-go renews credentials after HTTP status 401, which gRPC never returns.
func (c *connection) renewCredentials(ctx context.Context) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, c.server.JoinPath("api").String(), nil)
	if err != nil {
		return err
	}
	response, err := c.client.Do(request)
	if err != nil {
		return &CallError{Unavailable, err}
	}
	return response.Body.Close()
}

// stream has the response messages of a call.
type stream struct {
	response *http.Response
}

func (s *stream) close() { s.response.Body.Close() }

// receive reads the next message. It returns io.EOF at the end of a successful call.
func (s *stream) receive(message proto.Message) error {
	var prefix [prefixBytes]byte
	if _, err := io.ReadFull(s.response.Body, prefix[:]); err == io.EOF {
		return s.status()
	} else if err != nil {
		return &CallError{Unavailable, err}
	}
	size := binary.BigEndian.Uint32(prefix[1:])
	if prefix[0] != 0 || size > receivedBytesMax {
		return errors.New("the server sent a compressed or oversized message")
	}
	data := make([]byte, size)
	if _, err := io.ReadFull(s.response.Body, data); err != nil {
		return &CallError{Unavailable, err}
	}
	return proto.Unmarshal(data, message)
}

func (s *stream) status() error {
	// A call that fails at once has its status in the headers.
	field := func(name string) string { return cmp.Or(s.response.Trailer.Get(name), s.response.Header.Get(name)) }
	code, err := strconv.Atoi(field("Grpc-Status"))
	if err != nil {
		return &CallError{Unavailable, errors.New("the response ended without a status")}
	}
	if code == 0 {
		return io.EOF
	}
	message := field("Grpc-Message")
	if decoded, err := url.PathUnescape(message); err == nil {
		message = decoded
	}
	// The server is overloaded, as with HTTP status 429.
	if Code(code) == ResourceExhausted && field("Retry-After") != "" {
		return &CallError{Unavailable, errors.New(message)}
	}
	return &CallError{Code(code), errors.New(message)}
}
