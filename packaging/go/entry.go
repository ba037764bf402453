package bulk

import (
	"fmt"

	"google.golang.org/protobuf/proto"

	bulkv1 "martlet.dev/bulk/v1"
)

const definitionKind = "CustomResourceDefinition"

type objectName struct{ namespace, name string }

// identity is what the client knows about an operation's object. The kind is empty for an operation with a target.
type identity struct {
	objectName
	kind string
}

// stage is the kind if other objects can depend on it, and otherwise empty.
func (id identity) stage() string {
	if id.kind == "Namespace" || id.kind == definitionKind {
		return id.kind
	}
	return ""
}

type encoded struct {
	identity
	message *bulkv1.Operation
}

// entry is an operation in a [window].
type entry struct {
	encoded
	bytes        int
	awaitedCount int
	followers    []*entry
	outcome      *Outcome
}

func (e *entry) await(earlier *entry) {
	if earlier != nil {
		earlier.followers = append(earlier.followers, e)
		e.awaitedCount++
	}
}

func (c *Client) entry(operation Operation, index int, runID string) (*entry, error) {
	if index < 0 {
		return nil, fmt.Errorf("operation %d: FirstIndex must not be negative", index)
	}
	if operation == nil {
		return nil, fmt.Errorf("operation %d is nil", index)
	}
	next, err := operation.encode(c.codec, fmt.Sprintf("%s/%d", runID, index))
	if err != nil {
		return nil, fmt.Errorf("operation %d: %w", index, err)
	}
	next.message.Id = uint64(index)
	return &entry{encoded: next, bytes: proto.Size(next.message)}, nil
}
