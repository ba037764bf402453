package bulk

import (
	"fmt"
	"net/http"

	"google.golang.org/protobuf/proto"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	bulkv1 "martlet.dev/bulk/v1"
)

const definitionKind = "CustomResourceDefinition"

// Leaves room in a message for the other fields of a batch.
const operationBytesMax = messageBytesMax - 4096

type objectName struct{ namespace, name string }

// identity is what the client knows about an operation's object. For an operation with a target, Kind is the resource.
type identity struct {
	objectName
	schema.GroupKind
}

func identityOf(kind schema.GroupKind, namespace, name string) identity {
	return identity{objectName{namespace, name}, kind}
}

type encoded struct {
	identity
	message *bulkv1.Operation
}

// entry is an operation in a [window].
type entry struct {
	encoded
	bytes   int
	outcome *Outcome
	// The outcome of an operation that cannot be sent.
	rejection *Outcome
}

func (e *entry) isCreate() bool  { return e.message.GetCreate() != nil }
func (e *entry) hasTarget() bool { return e.message.GetPatch() != nil || e.message.GetDelete() != nil }

// isChange reports whether only the mark of its delivery keeps the operation from taking effect twice.
func (e *entry) isChange() bool { return !e.isCreate() && e.message.GetDelete() == nil }

// mayHaveObjectOf is cautious, because only the server knows the resource of a kind, and whether it has namespaces.
func (e *entry) mayHaveObjectOf(namesake *entry) bool {
	return (e.Kind == namesake.Kind || e.hasTarget() != namesake.hasTarget()) &&
		(e.namespace == namesake.namespace || e.namespace == "" || namesake.namespace == "")
}

func (c *Client) entry(operation Operation, index int, runID string) (*entry, error) {
	if index < 0 {
		return nil, fmt.Errorf("operation %d: FirstIndex must not be negative", index)
	}
	if operation == nil {
		return nil, fmt.Errorf("operation %d is nil", index)
	}
	next, err := operation.encode(c.codec, fmt.Sprintf("%s/%d", runID, index))
	var data []byte
	if err == nil {
		next.message.Id = uint64(index)
		// A name that is not UTF-8 would otherwise fail the whole batch.
		data, err = proto.Marshal(next.message)
	}
	if err != nil {
		message := fmt.Sprint("the operation cannot be encoded: ", err)
		return rejectedEntry(index, http.StatusBadRequest, metav1.StatusReasonBadRequest, message), nil
	}
	if len(data) > operationBytesMax {
		message := fmt.Sprintf(
			"Request entity too large: the operation has %d bytes, and the limit is %d", len(data), operationBytesMax)
		return rejectedEntry(index, http.StatusRequestEntityTooLarge, metav1.StatusReasonRequestEntityTooLarge, message), nil
	}
	return &entry{encoded: next, bytes: len(data)}, nil
}

func rejectedEntry(index, code int, reason metav1.StatusReason, message string) *entry {
	rejection := failedOutcome(index, code, reason, message)
	return &entry{encoded: encoded{message: &bulkv1.Operation{Id: uint64(index)}}, rejection: &rejection}
}
