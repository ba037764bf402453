// Package bulk writes, reads and follows many Kubernetes objects through Martlet's bulk service.
//
// A [Client] divides operations into batches, keeps several batches in flight, and continues after a lost connection.
// The types of k8s.io/api are sent as protobuf, and all other objects as JSON.
package bulk

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
)

// The server's limit.
const batchSizeMax = 5000

// Options configure a client. A zero value selects the default.
type Options struct {
	// Scheme maps Go types to kinds. The default is client-go's, which has the types of k8s.io/api.
	Scheme *runtime.Scheme
	// FieldManager owns the fields that the client writes. The default is "martlet-go".
	FieldManager string
	// FieldValidation is what the server does with unknown fields in JSON: "Strict" (the default), "Warn" or "Ignore".
	FieldValidation string
	// BatchSize is the maximum number of operations in a batch. The default is 500.
	BatchSize int
	// BatchesInFlight is the maximum number of batches of one write that wait for their results. The default is 4.
	BatchesInFlight int
	// RetryFor is how long a call is retried after its first failure. The default is one minute.
	RetryFor time.Duration
}

// Client calls the bulk service. It is safe for concurrent use.
type Client struct {
	options     Options
	connection  *connection
	codec       codec
	warnings    rest.WarningHandler
	definitions newDefinitions
}

// NewForConfig returns a client with the address, credentials and transport of config. It sends no request.
// The rate limits and content types of config do not apply.
func NewForConfig(config *rest.Config, options Options) (*Client, error) {
	if options.BatchSize < 0 || options.BatchSize > batchSizeMax {
		return nil, fmt.Errorf("BatchSize must be from 1 to %d", batchSizeMax)
	}
	if options.BatchesInFlight < 0 || options.RetryFor < 0 {
		return nil, errors.New("BatchesInFlight and RetryFor must not be negative")
	}
	options.FieldManager = cmp.Or(options.FieldManager, "martlet-go")
	options.FieldValidation = cmp.Or(options.FieldValidation, metav1.FieldValidationStrict)
	options.BatchSize = cmp.Or(options.BatchSize, 500)
	options.BatchesInFlight = cmp.Or(options.BatchesInFlight, 4)
	options.RetryFor = cmp.Or(options.RetryFor, time.Minute)
	connection, err := connect(config)
	if err != nil {
		return nil, err
	}
	return &Client{
		options:    options,
		connection: connection,
		codec:      newCodec(cmp.Or(options.Scheme, scheme.Scheme)),
		warnings:   cmp.Or[rest.WarningHandler](config.WarningHandler, rest.WarningLogger{}),
	}, nil
}
