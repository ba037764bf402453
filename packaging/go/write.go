package bulk

import (
	"cmp"
	"context"
	"iter"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/uuid"
)

// The code of the API server's Warning headers.
const warningCode = 299

// WriteOptions apply to all operations of a write.
type WriteOptions struct {
	// Namespace is for objects that name none. The default is "default".
	Namespace string
	// Atomic sends all operations as one batch, which takes effect completely or not at all.
	Atomic bool
	DryRun bool
	// RunID makes the write resumable. If any process repeats it with the same user, ID and operations, the objects that
	// it has already created count as successes.
	RunID string
}

// Outcome is the result of one operation.
type Outcome struct {
	// Index is the operation's position in the write.
	Index int
	// Code is the HTTP status that the REST API would return.
	Code int
	// Err is an *apierrors.StatusError if the operation was rejected, and otherwise nil.
	Err             error
	Namespace       string
	Name            string
	UID             types.UID
	ResourceVersion string
	Warnings        []string
}

// Write executes operations as [Client.Submit] does, and passes each distinct warning to the config's WarningHandler.
//
// If operations are rejected, it returns all outcomes and a [RejectedError]. With any other error, it returns the
// outcomes before the failure.
func (c *Client) Write(ctx context.Context, operations []Operation, options WriteOptions) ([]Outcome, error) {
	outcomes := make([]Outcome, 0, len(operations))
	var rejected []Outcome
	warned := map[string]bool{}
	for outcome, err := range c.Submit(ctx, slices.Values(operations), options) {
		if err != nil {
			return outcomes, err
		}
		outcomes = append(outcomes, outcome)
		if outcome.Err != nil {
			rejected = append(rejected, outcome)
		}
		for _, warning := range outcome.Warnings {
			if !warned[warning] {
				warned[warning] = true
				c.warnings.HandleWarningHeader(warningCode, "-", warning)
			}
		}
	}
	if rejected != nil {
		return outcomes, &RejectedError{rejected}
	}
	return outcomes, nil
}

// Submit executes operations while the caller iterates, and yields their outcomes in the same order. It holds only the
// batches in flight, and sends a batch when the next operation does not fit into it or the operations end.
//
// Operations on one object take effect in order. Namespaces and CustomResourceDefinitions take effect before the
// operations that follow them.
//
// A rejected operation is reported in its outcome. An error ends the sequence. After an error, or if the caller stops
// early, the batches in flight are cancelled and may have partly taken effect.
func (c *Client) Submit(
	ctx context.Context, operations iter.Seq[Operation], options WriteOptions,
) iter.Seq2[Outcome, error] {
	options.Namespace = cmp.Or(options.Namespace, metav1.NamespaceDefault)
	return func(yield func(Outcome, error) bool) {
		options := options
		options.RunID = cmp.Or(options.RunID, string(uuid.NewUUID()))
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		var sent pipeline
		for next, err := range c.batches(operations, options) {
			if err != nil {
				if sent.finish(len(sent), yield) {
					yield(Outcome{}, err)
				}
				return
			}
			if !sent.finish(sent.countBefore(next), yield) {
				return
			}
			sent = append(sent, c.start(ctx, next, options))
			if len(sent) == c.options.BatchesInFlight && !sent.finish(1, yield) {
				return
			}
		}
		sent.finish(len(sent), yield)
	}
}

// sentBatch has its outcomes or its error when done is closed.
type sentBatch struct {
	*batch
	done     chan struct{}
	outcomes []Outcome
	err      error
}

func (c *Client) start(ctx context.Context, next *batch, options WriteOptions) *sentBatch {
	sent := &sentBatch{batch: next, done: make(chan struct{})}
	go func() {
		defer close(sent.done)
		sent.outcomes, sent.err = c.execute(ctx, next, options)
	}()
	return sent
}

// pipeline has the batches in flight, oldest first.
type pipeline []*sentBatch

// countBefore returns how many of the oldest batches must finish before next is sent.
func (p pipeline) countBefore(next *batch) int {
	count := len(p)
	for count > 0 && p[count-1].canOverlap(next) {
		count--
	}
	return count
}

// finish removes the oldest batches, and yields their outcomes. It reports whether the write continues.
func (p *pipeline) finish(count int, yield func(Outcome, error) bool) bool {
	for _, sent := range (*p)[:count] {
		<-sent.done
		if sent.err != nil {
			yield(Outcome{}, sent.err)
			return false
		}
		for _, outcome := range sent.outcomes {
			if !yield(outcome, nil) {
				return false
			}
		}
	}
	*p = slices.Delete(*p, 0, count)
	return true
}
