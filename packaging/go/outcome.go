package bulk

import (
	"fmt"
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	bulkv1 "martlet.dev/bulk/v1"
)

// Effect says what has become of an operation.
type Effect int

const (
	// EffectDone means that the operation has taken effect.
	EffectDone Effect = iota + 1
	// EffectNotDone means that the operation was rejected, and has no effect.
	EffectNotDone
	// EffectUnknown means that the operation may have taken effect, or may still do so. Its code is 504.
	EffectUnknown
)

// Outcome is the result of one operation.
type Outcome struct {
	// Index is the operation's position in the write, counted from WriteOptions.FirstIndex.
	Index int
	// Code is the HTTP status that the REST API would return. A create has 200 if an earlier attempt has created its
	// object, which may be deleted by now.
	Code int
	// Err is nil for EffectDone, and otherwise an *apierrors.StatusError.
	Err             error
	Namespace       string
	Name            string
	UID             types.UID
	ResourceVersion string
	Warnings        []string
	Effect          Effect
}

func decodeOutcome(result *bulkv1.Outcome) (Outcome, error) {
	outcome := Outcome{
		Index: int(result.Id), Code: int(result.Code), Namespace: result.Namespace, Name: result.Name,
		UID: types.UID(result.Uid), ResourceVersion: result.ResourceVersion, Warnings: result.Warnings,
		Effect: EffectDone,
	}
	if outcome.Code < http.StatusMultipleChoices {
		return outcome, nil
	}
	rejection := &apierrors.StatusError{}
	if err := rejection.ErrStatus.Unmarshal(result.Status); err != nil {
		return Outcome{}, fmt.Errorf("the status of operation %d cannot be read: %w", result.Id, err)
	}
	outcome.Err = rejection
	outcome.Effect = EffectNotDone
	if result.Effect == bulkv1.Effect_EFFECT_UNKNOWN {
		outcome.Effect = EffectUnknown
	}
	return outcome, nil
}

// failedOutcome returns a rejection by the client.
func failedOutcome(index, code int, reason metav1.StatusReason, message string) Outcome {
	status := metav1.Status{Status: metav1.StatusFailure, Code: int32(code), Reason: reason, Message: message}
	return Outcome{Index: index, Code: code, Err: &apierrors.StatusError{ErrStatus: status}, Effect: EffectNotDone}
}

func unknownOutcome(index int, cause error) Outcome {
	message := fmt.Sprint("the operation may have taken effect: ", cause)
	outcome := failedOutcome(index, http.StatusGatewayTimeout, metav1.StatusReasonTimeout, message)
	outcome.Effect = EffectUnknown
	return outcome
}

// afterUnknownAttempt corrects a rejection, which an earlier attempt may have caused or may outlast. The object of an
// earlier create may also be deleted by now, and webhooks, policies and schemas may have changed.
func (o Outcome) afterUnknownAttempt(operation *bulkv1.Operation, cause bulkv1.Cause, isAtomic bool) Outcome {
	if o.Effect != EffectNotDone {
		return o
	}
	// A webhook can deny with any code.
	isGone := o.Code == http.StatusNotFound && cause != bulkv1.Cause_CAUSE_WEBHOOK
	if isGone && operation.GetDelete() != nil && !isAtomic {
		return Outcome{Index: o.Index, Code: http.StatusOK, Effect: EffectDone}
	}
	return unknownOutcome(o.Index, o.Err)
}
