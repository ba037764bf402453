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
	// Code is the HTTP status that the REST API would return.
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

func unknownOutcome(index int, cause error) Outcome {
	status := metav1.Status{
		Status: metav1.StatusFailure, Code: http.StatusGatewayTimeout, Reason: metav1.StatusReasonTimeout,
		Message: fmt.Sprint("the operation may have taken effect: ", cause),
	}
	return Outcome{
		Index: index, Code: int(status.Code), Err: &apierrors.StatusError{ErrStatus: status}, Effect: EffectUnknown,
	}
}

// afterUnknownAttempt corrects a rejection, which an earlier attempt may have caused or may outlast.
func (o Outcome) afterUnknownAttempt(operation *bulkv1.Operation, isAtomic bool) Outcome {
	// A create would have found its own object.
	isCertain := o.Code == http.StatusBadRequest || apierrors.IsInvalid(o.Err) || apierrors.IsAlreadyExists(o.Err)
	switch {
	case o.Effect != EffectNotDone, !isAtomic && operation.GetCreate() != nil && isCertain:
		return o
	case !isAtomic && operation.GetDelete() != nil && o.Code == http.StatusNotFound:
		return Outcome{Index: o.Index, Code: http.StatusOK, Effect: EffectDone}
	}
	return unknownOutcome(o.Index, o.Err)
}
