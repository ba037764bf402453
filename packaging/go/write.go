package bulk

import (
	"cmp"
	"context"
	"iter"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/uuid"
)

// The code of the API server's Warning headers.
const warningCode = 299

// WriteOptions apply to all operations of a write.
type WriteOptions struct {
	// Namespace is for objects that name none. The default is "default".
	Namespace string
	// Atomic sends all operations as one batch, which takes effect completely or not at all. An owner reference
	// without a UID can name an object that an earlier operation creates or applies.
	Atomic bool
	DryRun bool
	// RunID makes the write resumable. If any process repeats it with the same user, ID and operations, no create takes
	// effect twice. One that was done has code 200, or EffectUnknown if its object is long gone. Other operations need a
	// new ID.
	RunID string
	// FirstIndex is the index of the first operation. To resume a run after an outcome, pass only the later operations,
	// with the same RunID and that outcome's Index plus one.
	FirstIndex int

	// Whether the client has chosen the RunID.
	isRunTemporary bool
}

// Write executes operations as [Client.Submit] does, and passes each distinct warning to the config's WarningHandler.
//
// If an effect is unknown, it returns all outcomes and an [UnknownOutcomeError]. Otherwise, if operations are rejected,
// it returns all outcomes and a [RejectedError]. With any other error, it returns the outcomes before the failure.
func (c *Client) Write(ctx context.Context, operations []Operation, options WriteOptions) ([]Outcome, error) {
	// The caller may change the objects as soon as this returns.
	encoded := make(chan struct{})
	defer func() { <-encoded }()
	all := func(yield func(Operation) bool) {
		defer close(encoded)
		slices.Values(operations)(yield)
	}
	outcomes := make([]Outcome, 0, len(operations))
	var rejected, unknown []Outcome
	warned := map[string]bool{}
	for outcome, err := range c.Submit(ctx, all, options) {
		if err != nil {
			return outcomes, err
		}
		outcomes = append(outcomes, outcome)
		switch outcome.Effect {
		case EffectNotDone:
			rejected = append(rejected, outcome)
		case EffectUnknown:
			unknown = append(unknown, outcome)
		}
		for _, warning := range outcome.Warnings {
			if !warned[warning] {
				warned[warning] = true
				c.warnings.HandleWarningHeader(warningCode, "-", warning)
			}
		}
	}
	if unknown != nil {
		return outcomes, &UnknownOutcomeError{unknown}
	}
	if rejected != nil {
		return outcomes, &RejectedError{rejected}
	}
	return outcomes, nil
}

// Submit executes operations while the caller iterates, and yields their outcomes in the same order, as they arrive. It
// sends what it has whenever fewer than BatchesInFlight batches are in flight.
//
// The operations are iterated in another goroutine, so they may wait for a queue. State that they share with the
// caller's loop needs a lock.
//
// Operations take effect in their order. Only neighbors of one kind on different objects can overlap.
//
// A rejected operation is reported in its outcome. An error ends the sequence. After an error, or if the caller stops
// early, the operations without an outcome may have taken effect. An iterator that is waiting then is not interrupted,
// and its next operation is dropped.
func (c *Client) Submit(
	ctx context.Context, operations iter.Seq[Operation], options WriteOptions,
) iter.Seq2[Outcome, error] {
	options.Namespace = cmp.Or(options.Namespace, metav1.NamespaceDefault)
	return func(yield func(Outcome, error) bool) {
		options := options
		options.isRunTemporary = options.RunID == ""
		options.RunID = cmp.Or(options.RunID, string(uuid.NewUUID()))
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		input := make(chan produced)
		go c.produce(ctx, operations, options, input)
		p := pipeline{
			client: c, options: options, window: newWindow(c.options, options), input: input,
			results: make(chan finishedBatch, c.options.BatchesInFlight),
		}
		if err := p.run(ctx, yield); err != nil {
			yield(Outcome{}, err)
		}
	}
}
