package bulk

import (
	"context"
	"fmt"
	"io"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	bulkv1 "martlet.dev/bulk/v1"
)

// Selection selects objects of one resource. Empty fields select everything.
type Selection struct {
	Resource      schema.GroupVersionResource
	Namespace     string
	Names         []string
	LabelSelector string
	FieldSelector string
}

// Snapshot has all selected objects. Kinds that the scheme lacks are *unstructured.Unstructured.
type Snapshot struct {
	Objects []runtime.Object
	// ResourceVersion is where [Client.Follow] can continue.
	ResourceVersion string
}

// Read returns the selected objects, all at one revision.
func (c *Client) Read(ctx context.Context, selections ...Selection) (Snapshot, error) {
	request := &bulkv1.ReadRequest{View: bulkv1.View_VIEW_OBJECT}
	request.Selections, request.Encoding = c.encodeSelections(selections)
	attempts := retries{client: c}
	for {
		snapshot, err := c.readOnce(ctx, request)
		if err == nil {
			return snapshot, nil
		}
		if err := attempts.recoverFrom(ctx, err); err != nil {
			return Snapshot{}, err
		}
	}
}

func (c *Client) readOnce(ctx context.Context, request *bulkv1.ReadRequest) (Snapshot, error) {
	call, err := c.connection.open(ctx, "Read", request)
	if err != nil {
		return Snapshot{}, err
	}
	defer call.close()
	var snapshot Snapshot
	for {
		var result bulkv1.ReadResult
		if err := call.receive(&result); err == io.EOF {
			return snapshot, nil
		} else if err != nil {
			return Snapshot{}, err
		}
		snapshot.ResourceVersion = result.ResourceVersion
		for _, found := range result.Objects {
			object, err := c.decode(found)
			if err != nil {
				return Snapshot{}, err
			}
			snapshot.Objects = append(snapshot.Objects, object)
		}
	}
}

// encodeSelections chooses protobuf only if the scheme has all types, because it cannot be decoded without them.
func (c *Client) encodeSelections(selections []Selection) (messages []*bulkv1.Selection, encoding bulkv1.Encoding) {
	encoding = bulkv1.Encoding_ENCODING_KUBERNETES_PROTOBUF
	for _, selection := range selections {
		if !c.codec.hasTypeFor(selection.Resource) {
			encoding = bulkv1.Encoding_ENCODING_JSON
		}
		messages = append(messages, &bulkv1.Selection{
			Target:        Target{Resource: selection.Resource, Namespace: selection.Namespace}.message(),
			Names:         selection.Names,
			LabelSelector: selection.LabelSelector,
			FieldSelector: selection.FieldSelector,
		})
	}
	return messages, encoding
}

func (c *Client) decode(found *bulkv1.Object) (runtime.Object, error) {
	object, err := c.codec.decode(found.GetObject())
	if err != nil {
		return nil, fmt.Errorf("%q of selection %d cannot be decoded: %w", found.GetName(), found.GetSelection(), err)
	}
	return object, nil
}
