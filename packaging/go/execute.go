package bulk

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"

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

// execute sends a batch, and then those of its operations that the server could not execute yet.
func (c *Client) execute(ctx context.Context, b *batch, options WriteOptions) ([]Outcome, error) {
	request := c.request(b, options)
	results := map[uint64]*bulkv1.Outcome{}
	attempts := retries{client: c}
	mayHaveArrived := false
	for {
		result, err := c.send(ctx, request)
		if CodeOf(err) == Unavailable {
			if b.hasJSONPatch {
				return nil, fmt.Errorf("a batch with a JSON patch may have taken effect, and is not repeated: %w", err)
			}
			mayHaveArrived = true
		}
		if err != nil {
			if err := attempts.recoverFrom(ctx, err); err != nil {
				return nil, err
			}
			continue
		}
		for _, outcome := range result.Outcomes {
			results[outcome.Id] = outcome
		}
		early, delay := c.earlyOperations(result)
		if len(early) == 0 {
			break
		}
		if !attempts.wait(ctx, delay) {
			if err := ctx.Err(); err != nil {
				return nil, err
			}
			break
		}
		request.Operations = slices.DeleteFunc(request.Operations, func(operation *bulkv1.Operation) bool {
			return !options.Atomic && !early[operation.Id]
		})
	}
	if b.hasDefinition && !options.DryRun {
		c.definitions.note(time.Now())
	}
	return outcomesOf(b, results, mayHaveArrived && !options.Atomic)
}

func (c *Client) request(b *batch, options WriteOptions) *bulkv1.Batch {
	request := &bulkv1.Batch{
		Defaults:        &bulkv1.Target{Namespace: options.Namespace},
		Encoding:        bulkv1.Encoding_ENCODING_KUBERNETES_PROTOBUF,
		Atomic:          options.Atomic,
		DryRun:          options.DryRun,
		FieldManager:    c.options.FieldManager,
		FieldValidation: c.options.FieldValidation,
	}
	for _, entry := range b.entries {
		request.Operations = append(request.Operations, entry.message)
	}
	return request
}

func (c *Client) send(ctx context.Context, request *bulkv1.Batch) (*bulkv1.BatchResult, error) {
	call, err := c.connection.open(ctx, "Write", request)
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

// earlyOperations returns the IDs of the operations that had no effect and may succeed after the delay.
func (c *Client) earlyOperations(result *bulkv1.BatchResult) (ids map[uint64]bool, delay time.Duration) {
	ids = map[uint64]bool{}
	for _, outcome := range result.Outcomes {
		if c.isEarly(outcome) {
			ids[outcome.Id] = true
			delay = max(delay, time.Duration(outcome.RetryAfterSeconds)*time.Second)
		}
	}
	return ids, delay
}

func (c *Client) isEarly(outcome *bulkv1.Outcome) bool {
	switch outcome.Code {
	case http.StatusNotFound:
		return strings.HasPrefix(outcome.Message, "no matches for kind") && c.definitions.mayBeUnknown()
	case http.StatusGatewayTimeout:
		// The operation may have taken effect.
		return false
	}
	return outcome.Code == http.StatusTooManyRequests || outcome.RetryAfterSeconds > 0
}

func outcomesOf(b *batch, results map[uint64]*bulkv1.Outcome, isRepeated bool) ([]Outcome, error) {
	outcomes := make([]Outcome, 0, len(b.entries))
	for _, entry := range b.entries {
		result := results[entry.message.Id]
		if result == nil {
			return nil, fmt.Errorf("the server sent no outcome for operation %d", entry.message.Id)
		}
		outcome := Outcome{
			Index: int(result.Id), Code: int(result.Code), Namespace: result.Namespace, Name: result.Name,
			UID: types.UID(result.Uid), ResourceVersion: result.ResourceVersion, Warnings: result.Warnings,
		}
		if isRepeated && entry.message.GetDelete() != nil && result.Code == http.StatusNotFound {
			// The first attempt may have deleted the object.
			outcome.Code = http.StatusOK
		}
		if outcome.Code >= http.StatusMultipleChoices {
			rejection := &apierrors.StatusError{}
			if err := rejection.ErrStatus.Unmarshal(result.Status); err != nil {
				return nil, fmt.Errorf("the status of operation %d cannot be read: %w", result.Id, err)
			}
			outcome.Err = rejection
		}
		outcomes = append(outcomes, outcome)
	}
	return outcomes, nil
}
