package bulk

import (
	"errors"
	"fmt"
	"net/http"
)

// Code is a gRPC status code.
type Code int

// The codes that callers can react to.
const (
	Unknown           Code = 2
	InvalidArgument   Code = 3
	NotFound          Code = 5
	PermissionDenied  Code = 7
	ResourceExhausted Code = 8
	OutOfRange        Code = 11
	Unimplemented     Code = 12
	Unavailable       Code = 14
	Unauthenticated   Code = 16
)

// CallError reports that a whole call failed. Operations without an outcome may or may not have taken effect.
type CallError struct {
	Code Code
	Err  error
}

func (e *CallError) Error() string { return fmt.Sprintf("%v (gRPC status %d)", e.Err, e.Code) }
func (e *CallError) Unwrap() error { return e.Err }

// CodeOf returns the code of a [CallError], and [Unknown] for any other error.
func CodeOf(err error) Code {
	var failure *CallError
	if errors.As(err, &failure) {
		return failure.Code
	}
	return Unknown
}

// UnknownOutcomeError reports that operations may or may not have taken effect. Others may have been rejected.
type UnknownOutcomeError struct {
	// Unknown is never empty.
	Unknown []Outcome
}

func (e *UnknownOutcomeError) Error() string {
	return fmt.Sprintf("operation %d: %v (%d unknown in total)", e.Unknown[0].Index, e.Unknown[0].Err, len(e.Unknown))
}

func (e *UnknownOutcomeError) Unwrap() error { return e.Unknown[0].Err }

// RejectedError reports that operations were rejected, and have no effect. It wraps the first cause, so
// functions such as apierrors.IsAlreadyExists accept it.
type RejectedError struct {
	// Rejected is never empty.
	Rejected []Outcome
}

func (e *RejectedError) Error() string {
	cause := e.cause()
	return fmt.Sprintf("operation %d: %v (%d rejected in total)", cause.Index, cause.Err, len(e.Rejected))
}

func (e *RejectedError) Unwrap() error { return e.cause().Err }

// cause skips the operations that failed only because they are in the same atomic batch.
func (e *RejectedError) cause() Outcome {
	for _, outcome := range e.Rejected {
		if outcome.Code != http.StatusFailedDependency {
			return outcome
		}
	}
	return e.Rejected[0]
}
