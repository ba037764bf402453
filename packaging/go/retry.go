package bulk

import (
	"cmp"
	"context"
	"math/rand/v2"
	"time"
)

const (
	firstPause = 50 * time.Millisecond
	pauseMax   = 2 * time.Second
)

// retries paces the attempts of one call, within a time limit that begins at the first failure.
type retries struct {
	client                *Client
	deadline              time.Time
	pause                 time.Duration
	hasRenewedCredentials bool
}

func (r *retries) reset() { *r = retries{client: r.client} }

// wait pauses before another attempt. It returns false if the time limit would pass, or if ctx ends.
func (r *retries) wait(ctx context.Context, atLeast time.Duration) bool {
	if r.deadline.IsZero() {
		r.deadline = time.Now().Add(r.client.options.RetryFor)
		r.pause = firstPause
	}
	pause := max(atLeast, r.pause-rand.N(r.pause/2))
	if pause > time.Until(r.deadline) {
		return false
	}
	r.pause = min(2*r.pause, pauseMax)
	select {
	case <-time.After(pause):
		return true
	case <-ctx.Done():
		return false
	}
}

// recoverFrom returns nil when the failed call should be repeated, and otherwise the error for the caller.
func (r *retries) recoverFrom(ctx context.Context, err error) error {
	connection := r.client.connection
	if CodeOf(err) == Unauthenticated && !r.hasRenewedCredentials {
		if err = connection.renewCredentials(ctx); err == nil {
			r.hasRenewedCredentials = true
			return nil
		}
	}
	if CodeOf(err) == Unavailable && connection.hasResponded.Load() && r.wait(ctx, 0) {
		return nil
	}
	return cmp.Or(ctx.Err(), err)
}
