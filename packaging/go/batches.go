package bulk

import (
	"cmp"
	"fmt"
	"iter"
	"slices"

	"google.golang.org/protobuf/proto"

	bulkv1 "martlet.dev/bulk/v1"
)

const (
	batchBytesMax  = messageBytesMax / 4
	definitionKind = "CustomResourceDefinition"
)

type objectName struct{ namespace, name string }

// identity is what the client knows about an operation's object: either its kind or its resource.
type identity struct {
	objectName
	kind, resource string
}

// stage is the kind if other objects can depend on it, and otherwise empty.
func (id identity) stage() string {
	if id.kind == "Namespace" || id.kind == definitionKind {
		return id.kind
	}
	return ""
}

// mayEqual compares identities with the same name. Only the server knows the resource of a kind.
func (id identity) mayEqual(other identity) bool {
	return id == other || (id.kind == "") != (other.kind == "")
}

// entry is an encoded operation.
type entry struct {
	identity
	message *bulkv1.Operation
}

// batch has operations that can be executed and retried in any order, or all operations of an atomic write.
type batch struct {
	entries []entry
	byName  map[objectName][]identity
	bytes   int
	// A JSON patch may append to a list, so it must not take effect twice.
	hasJSONPatch  bool
	hasDefinition bool
}

func newBatch() *batch { return &batch{byName: map[objectName][]identity{}} }

func (b *batch) add(next entry) {
	b.entries = append(b.entries, next)
	b.bytes += proto.Size(next.message)
	b.hasJSONPatch = b.hasJSONPatch || next.message.GetPatch().GetType() == bulkv1.PatchType_PATCH_TYPE_JSON
	b.hasDefinition = b.hasDefinition || next.kind == definitionKind
	if next.name != "" {
		b.byName[next.objectName] = append(b.byName[next.objectName], next.identity)
	}
}

// mustPrecede reports whether a later operation has to wait until this batch is finished.
func (b *batch) mustPrecede(later entry) bool {
	return later.stage() != b.entries[0].stage() || slices.ContainsFunc(b.byName[later.objectName], later.mayEqual)
}

// canOverlap reports whether both batches may be in flight together. A batch that cannot be repeated is sent alone, so
// that the failure of another batch does not hide its outcomes.
func (b *batch) canOverlap(later *batch) bool {
	return !b.hasJSONPatch && !later.hasJSONPatch && !slices.ContainsFunc(later.entries, b.mustPrecede)
}

func (b *batch) accepts(next entry, countMax int) bool {
	return len(b.entries) == 0 ||
		len(b.entries) < countMax && b.bytes+proto.Size(next.message) <= batchBytesMax && !b.mustPrecede(next)
}

// batches encodes operations as they are produced. It ends at the first one that cannot be encoded.
func (c *Client) batches(operations iter.Seq[Operation], options WriteOptions) iter.Seq2[*batch, error] {
	return func(yield func(*batch, error) bool) {
		current := newBatch()
		var index uint64
		for operation := range operations {
			next, err := c.entry(operation, index, options)
			if err != nil {
				yield(nil, err)
				return
			}
			if !options.Atomic && !current.accepts(next, c.options.BatchSize) {
				if !yield(current, nil) {
					return
				}
				current = newBatch()
			}
			current.add(next)
			index++
		}
		if len(current.entries) > 0 {
			yield(current, nil)
		}
	}
}

func (c *Client) entry(operation Operation, index uint64, options WriteOptions) (entry, error) {
	if operation == nil {
		return entry{}, fmt.Errorf("operation %d is nil", index)
	}
	encoded, err := operation.encode(c.codec, fmt.Sprintf("%s/%d", options.RunID, index))
	if err != nil {
		return entry{}, fmt.Errorf("operation %d: %w", index, err)
	}
	encoded.message.Id = index
	encoded.namespace = cmp.Or(encoded.namespace, options.Namespace)
	return encoded, nil
}
