package bulk

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"
)

const (
	firstPause = 50 * time.Millisecond
	pauseMax   = 2 * time.Second
	// How long a call is repeated if none has reached the server. Enough for a load balancer to notice a failed member.
	firstContactMax = 15 * time.Second
)

// retries paces the attempts of one call, within a time limit that begins at the first failure.
type retries struct {
	client                *Client
	failedAt              time.Time
	pause                 time.Duration
	hasRenewedCredentials bool
}

func (r *retries) reset() { *r = retries{client: r.client} }

// wait pauses before another attempt. It returns false if the time limit would pass, or if ctx ends.
func (r *retries) wait(ctx context.Context, atLeast time.Duration) bool {
	if r.failedAt.IsZero() {
		r.failedAt = time.Now()
		r.pause = firstPause
	}
	limit := r.client.options.RetryFor
	if !r.client.connection.wasReached.Load() {
		limit = min(limit, firstContactMax)
	}
	pause := max(atLeast, r.pause-rand.N(r.pause/2))
	if pause > limit-time.Since(r.failedAt) {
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
	if CodeOf(err) == Unavailable && (connection.wasReached.Load() || !isMisconfiguration(err)) && r.wait(ctx, 0) {
		return nil
	}
	return cmp.Or(ctx.Err(), err)
}

// isMisconfiguration recognizes a wrong address, a rejected certificate and a failed credential plugin.
func isMisconfiguration(err error) bool {
	var network *net.OpError
	return errors.As(err, &network) && slices.Contains([]string{"dial", "proxyconnect", "remote error"}, network.Op) ||
		errors.As(err, new(*tls.CertificateVerificationError)) || errors.As(err, new(tls.RecordHeaderError)) ||
		errors.Is(err, http.ErrSchemeMismatch) || strings.Contains(err.Error(), "getting credentials: ")
}
