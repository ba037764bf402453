package bulk

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/apimachinery/pkg/util/uuid"

	bulkv1 "martlet.dev/bulk/v1"
)

// How long the kind of a new CustomResourceDefinition may still be unknown.
const definitionDelayMax = 10 * time.Second

// newDefinitions remembers when the client last wrote a CustomResourceDefinition.
type newDefinitions struct {
	writtenAt atomic.Pointer[time.Time]
}

func (d *newDefinitions) note(now time.Time) { d.writtenAt.Store(&now) }

func (d *newDefinitions) mayBeUnknown() bool {
	writtenAt := d.writtenAt.Load()
	return writtenAt != nil && time.Since(*writtenAt) < definitionDelayMax
}

// attempted is an operation with what its attempts have shown.
type attempted struct {
	*entry
	latest             Outcome
	cause              bulkv1.Cause
	mayHaveTakenEffect bool
	// Whether it is safe to send it again if it may have taken effect.
	isRepeatable bool
}

func (a *attempted) mayBeSent() bool        { return a.isRepeatable || !a.mayHaveTakenEffect }
func (a *attempted) isDoubtful() bool       { return a.mayHaveTakenEffect }
func (a *attempted) isDoubtfulChange() bool { return a.mayHaveTakenEffect && a.isChange() }

// execute returns the outcomes of a batch, including those of the operations that cannot be sent.
func (c *Client) execute(ctx context.Context, batch []*entry, options WriteOptions) (outcomes []Outcome, err error) {
	sendable := slices.DeleteFunc(slices.Clone(batch), func(e *entry) bool { return e.rejection != nil })
	isRefused := options.Atomic && len(sendable) < len(batch)
	var sent []Outcome
	if len(sendable) > 0 && !isRefused {
		if sent, err = c.attempt(ctx, sendable, options); err != nil {
			return nil, err
		}
	}
	for _, e := range batch {
		switch {
		case e.rejection != nil:
			outcomes = append(outcomes, *e.rejection)
		case isRefused:
			outcomes = append(outcomes, failedOutcome(int(e.message.Id), http.StatusFailedDependency,
				"", "nothing was done, as another operation of the atomic batch was refused"))
		default:
			outcomes = append(outcomes, sent[0])
			sent = sent[1:]
		}
	}
	return outcomes, nil
}

// attempt sends a batch, and then those of its operations that can still succeed and are safe to repeat.
func (c *Client) attempt(ctx context.Context, batch []*entry, options WriteOptions) ([]Outcome, error) {
	all := attemptsOf(batch, options)
	pending := slices.Clone(all)
	attempts := retries{client: c}
	// A repeated operation must not see later ones either.
	needsDelivery := options.Atomic || slices.ContainsFunc(batch, func(e *entry) bool {
		return e.isChange() || e.GroupKind != batch[0].GroupKind
	})
	hasDefinition := !options.DryRun && slices.ContainsFunc(batch, func(e *entry) bool { return e.Kind == definitionKind })
	if hasDefinition && !options.Atomic {
		// A server up to 0.5.0 does not wait for it before the other operations.
		c.definitions.note(time.Now())
	}
	deliveryID := ""
	for {
		if needsDelivery && deliveryID == "" {
			deliveryID = string(uuid.NewUUID())
		}
		result, err := c.send(ctx, pending, deliveryID, options)
		if CodeOf(err) == Unimplemented && slices.ContainsFunc(pending, (*attempted).isDoubtful) {
			// Another connection may reach a member that is upgraded.
			utilnet.CloseIdleConnectionsFor(c.connection.client.Transport)
			if attempts.wait(ctx, 0) {
				continue
			} else if ctx.Err() != nil {
				return nil, ctx.Err()
			}
			break
		}
		if err != nil {
			if mayHaveArrived(err) && !options.DryRun {
				pending = repeatableAfter(err, pending)
			}
			// Even an empty batch is sent, so that no other batch takes this place before the server is back.
			if err := attempts.recoverFrom(ctx, err); err != nil {
				return nil, err
			}
			continue
		}
		var delay time.Duration
		if pending, delay, err = c.record(result, pending, options); err != nil {
			return nil, err
		}
		// The server does not record the rejection of an atomic batch.
		if !options.Atomic && !slices.ContainsFunc(pending, (*attempted).isDoubtfulChange) {
			deliveryID = ""
		}
		if len(pending) == 0 {
			break
		}
		if !attempts.wait(ctx, delay) {
			if err := ctx.Err(); err != nil {
				return nil, err
			}
			break
		}
	}
	if hasDefinition {
		c.definitions.note(time.Now())
	}
	outcomes := make([]Outcome, len(all))
	for index, operation := range all {
		if outcomes[index] = operation.latest; operation.mayHaveTakenEffect {
			outcomes[index] = operation.latest.afterUnknownAttempt(operation.message, operation.cause, options.Atomic)
		}
	}
	return outcomes, nil
}

func attemptsOf(batch []*entry, options WriteOptions) []*attempted {
	// A JSON patch may append to a list. A delete may find a new object, also one that its atomic batch creates.
	isUnsafe := func(e *entry) bool {
		deletion := e.message.GetDelete()
		isPinned := (deletion.GetUid() != "" || deletion.GetResourceVersion() != "") && !options.Atomic
		return e.message.GetPatch().GetType() == bulkv1.PatchType_PATCH_TYPE_JSON || deletion != nil && !isPinned
	}
	isUnsafeAsWhole := options.Atomic && slices.ContainsFunc(batch, isUnsafe)
	all := make([]*attempted, len(batch))
	for index, e := range batch {
		all[index] = &attempted{entry: e, isRepeatable: options.DryRun || !isUnsafeAsWhole && !isUnsafe(e)}
	}
	return all
}

func mayHaveArrived(err error) bool {
	var network *net.OpError
	isUnsent := errors.As(err, &network) && network.Op == "dial" || errors.As(err, new(handshakeError))
	return CodeOf(err) == Unavailable && !isUnsent
}

// repeatableAfter records a lost connection, and returns the operations to send again.
func repeatableAfter(err error, sent []*attempted) []*attempted {
	for _, operation := range sent {
		operation.mayHaveTakenEffect = true
		operation.latest = unknownOutcome(int(operation.message.Id), err)
	}
	return slices.DeleteFunc(sent, func(operation *attempted) bool { return !operation.mayBeSent() })
}

// record notes the outcomes of an attempt, and returns the operations to send again after the delay.
func (c *Client) record(
	result *bulkv1.BatchResult, sent []*attempted, options WriteOptions,
) (again []*attempted, delay time.Duration, err error) {
	byID := make(map[uint64]*bulkv1.Outcome, len(sent))
	for _, outcome := range result.Outcomes {
		byID[outcome.Id] = outcome
	}
	for _, operation := range sent {
		outcome := byID[operation.message.Id]
		if outcome == nil {
			return nil, 0, fmt.Errorf("the server sent no outcome for operation %d", operation.message.Id)
		}
		if operation.latest, err = decodeOutcome(outcome); err != nil {
			return nil, 0, err
		}
		operation.cause = outcome.Cause
		if !options.DryRun && operation.latest.Effect == EffectUnknown {
			operation.mayHaveTakenEffect = true
		}
		// A rejection may be due to an earlier operation that is still to be done.
		isDue := c.isEarly(outcome) || again != nil && operation.latest.Effect == EffectNotDone
		if isDue && operation.mayBeSent() {
			again = append(again, operation)
			delay = max(delay, time.Duration(outcome.RetryAfterSeconds)*time.Second)
		}
	}
	if options.Atomic && again != nil {
		again = sent
	} else if slices.ContainsFunc(again, (*attempted).isDoubtfulChange) {
		// The delivery continues, and its rejections stay.
		again = slices.DeleteFunc(again, func(a *attempted) bool { return !c.isEarly(byID[a.message.Id]) })
	}
	return again, delay, nil
}

func (c *Client) request(operations []*attempted, options WriteOptions) *bulkv1.Batch {
	request := &bulkv1.Batch{
		Defaults:        &bulkv1.Target{Namespace: options.Namespace},
		Encoding:        bulkv1.Encoding_ENCODING_KUBERNETES_PROTOBUF,
		Atomic:          options.Atomic,
		DryRun:          options.DryRun,
		FieldManager:    c.options.FieldManager,
		FieldValidation: c.options.FieldValidation,
		RunId:           options.RunID,
		RunIsTemporary:  options.isRunTemporary,
	}
	for _, operation := range operations {
		request.Operations = append(request.Operations, operation.message)
	}
	return request
}

func (c *Client) send(
	ctx context.Context, operations []*attempted, deliveryID string, options WriteOptions,
) (*bulkv1.BatchResult, error) {
	request := c.request(operations, options)
	request.DeliveryId = deliveryID
	result, err := c.invoke(ctx, "WriteOnce", request)
	if CodeOf(err) != Unimplemented || slices.ContainsFunc(operations, (*attempted).isDoubtful) {
		return result, err
	}
	// A server up to 0.5.0 does not record its writes, so nobody could recognize their repetitions.
	hasCreate := slices.ContainsFunc(operations, (*attempted).isCreate)
	if hasCreate && !options.isRunTemporary && !options.DryRun {
		// This fails at a server without the service.
		if _, err := c.invoke(ctx, "Write", &bulkv1.Batch{}); err != nil {
			return nil, err
		}
		return nil, &CallError{Unimplemented, errors.New("the server cannot resume a run without creating objects " +
			"twice: upgrade all its members beyond 0.5.0, or omit RunID")}
	}
	for _, operation := range operations {
		operation.isRepeatable = false
	}
	return c.invoke(ctx, "Write", request)
}

func (c *Client) invoke(ctx context.Context, method string, request *bulkv1.Batch) (*bulkv1.BatchResult, error) {
	call, err := c.connection.open(ctx, method, request)
	if err != nil {
		return nil, err
	}
	defer call.close()
	result := &bulkv1.BatchResult{}
	if err := call.receive(result); err == io.EOF {
		return nil, errors.New("the server sent no result for a batch")
	} else if err != nil {
		return nil, err
	}
	// The outcomes are final, however the call ends. Reading to the end only avoids a stream reset.
	_ = call.receive(&bulkv1.BatchResult{})
	return result, nil
}

// isEarly reports whether an operation may succeed later, and is safe to send again.
func (c *Client) isEarly(outcome *bulkv1.Outcome) bool {
	if outcome.Code == http.StatusNotFound {
		return outcome.Cause == bulkv1.Cause_CAUSE_UNKNOWN_KIND && c.definitions.mayBeUnknown()
	}
	return outcome.Code == http.StatusTooManyRequests || outcome.RetryAfterSeconds > 0
}
