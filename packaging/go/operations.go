package bulk

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	bulkv1 "martlet.dev/bulk/v1"
)

// Operation is a [Create], [Update], [Apply], [Patch] or [Delete].
type Operation interface {
	encode(codec codec, defaultRequestID string) (encoded, error)
}

// Create creates an object. A user who repeats it with the same RequestID creates no second one, and gets code 200.
type Create struct {
	Object runtime.Object
	// RequestID defaults to one that is derived from the write's RunID and the operation's index.
	RequestID string
}

// Update replaces an object, or a subresource of the same kind, such as "status".
type Update struct {
	Object      runtime.Object
	Subresource string
}

// Apply is a server-side apply.
type Apply struct {
	// Configuration is one of client-go's apply configurations, an *unstructured.Unstructured, or any other value whose
	// JSON has an apiVersion, a kind and the fields to own.
	Configuration any
	Subresource   string
	// Force takes over the fields of other managers.
	Force bool
}

// Patch changes an object with a merge patch (the default), a strategic merge patch or a JSON patch.
type Patch struct {
	Target Target
	Type   types.PatchType
	Data   []byte
}

// Delete deletes an object. UID and ResourceVersion are preconditions if they are set. Without one, a delete whose
// response is lost is not repeated.
type Delete struct {
	Target             Target
	UID                types.UID
	ResourceVersion    string
	PropagationPolicy  metav1.DeletionPropagation
	GracePeriodSeconds *int64
}

// Target names an existing object.
type Target struct {
	Resource    schema.GroupVersionResource
	Namespace   string
	Name        string
	Subresource string
}

func (o Create) encode(codec codec, defaultRequestID string) (encoded, error) {
	data, id, err := codec.encode(o.Object)
	create := &bulkv1.Create{Object: data, RequestId: cmp.Or(o.RequestID, defaultRequestID)}
	return encoded{id, &bulkv1.Operation{Action: &bulkv1.Operation_Create{Create: create}}}, err
}

func (o Update) encode(codec codec, _ string) (encoded, error) {
	data, id, err := codec.encode(o.Object)
	return encoded{id, &bulkv1.Operation{
		Target: &bulkv1.Target{Subresource: o.Subresource},
		Action: &bulkv1.Operation_Update{Update: &bulkv1.Update{Object: data}},
	}}, err
}

func (o Apply) encode(codec, string) (encoded, error) {
	data, err := json.Marshal(o.Configuration)
	if err != nil {
		return encoded{}, err
	}
	var head struct {
		APIVersion, Kind string
		Metadata         struct{ Namespace, Name string }
	}
	if json.Unmarshal(data, &head) != nil || head.Kind == "" {
		return encoded{}, fmt.Errorf("%T has no kind, or invalid metadata: use an apply configuration", o.Configuration)
	}
	kind := schema.FromAPIVersionAndKind(head.APIVersion, head.Kind).GroupKind()
	id := identityOf(kind, head.Metadata.Namespace, head.Metadata.Name)
	return encoded{id, &bulkv1.Operation{
		Target: &bulkv1.Target{Subresource: o.Subresource},
		Action: &bulkv1.Operation_Apply{Apply: &bulkv1.Apply{Object: data, Force: o.Force}},
	}}, nil
}

var patchTypes = map[types.PatchType]bulkv1.PatchType{
	types.MergePatchType:          bulkv1.PatchType_PATCH_TYPE_MERGE,
	types.StrategicMergePatchType: bulkv1.PatchType_PATCH_TYPE_STRATEGIC_MERGE,
	types.JSONPatchType:           bulkv1.PatchType_PATCH_TYPE_JSON,
}

func (o Patch) encode(codec, string) (encoded, error) {
	patchType, ok := patchTypes[cmp.Or(o.Type, types.MergePatchType)]
	if !ok {
		return encoded{}, fmt.Errorf("the patch type %q is not merge, strategic merge or JSON: use one, or Apply", o.Type)
	}
	return encoded{o.Target.identity(), &bulkv1.Operation{
		Target: o.Target.message(),
		Action: &bulkv1.Operation_Patch{Patch: &bulkv1.Patch{Type: patchType, Patch: bytes.Clone(o.Data)}},
	}}, nil
}

func (o Delete) encode(codec, string) (encoded, error) {
	deletion := &bulkv1.Delete{
		Uid: string(o.UID), ResourceVersion: o.ResourceVersion, PropagationPolicy: string(o.PropagationPolicy),
	}
	if o.GracePeriodSeconds != nil {
		deletion.Grace = &bulkv1.Delete_GracePeriodSeconds{GracePeriodSeconds: *o.GracePeriodSeconds}
	}
	return encoded{o.Target.identity(), &bulkv1.Operation{
		Target: o.Target.message(),
		Action: &bulkv1.Operation_Delete{Delete: deletion},
	}}, nil
}

func (t Target) identity() identity {
	return identityOf(schema.GroupKind{Group: t.Resource.Group, Kind: t.Resource.Resource}, t.Namespace, t.Name)
}

func (t Target) message() *bulkv1.Target {
	return &bulkv1.Target{
		ApiVersion:  t.Resource.GroupVersion().String(),
		Resource:    t.Resource.Resource,
		Namespace:   t.Namespace,
		Name:        t.Name,
		Subresource: t.Subresource,
	}
}
