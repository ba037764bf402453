package bulk

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
)

const envelopePrefix = "k8s\x00"

// codec converts between objects and their bytes.
type codec struct {
	scheme  *runtime.Scheme
	decoder runtime.Decoder
}

func newCodec(scheme *runtime.Scheme) codec {
	return codec{scheme, serializer.NewCodecFactory(scheme).UniversalDeserializer()}
}

// encode does not change the object, which may be shared with a cache.
func (c codec) encode(object runtime.Object) ([]byte, identity, error) {
	value := reflect.Indirect(reflect.ValueOf(object))
	if !value.IsValid() {
		return nil, identity{}, errors.New("the object is nil")
	}
	kind, err := c.kindOf(object)
	if err != nil {
		return nil, identity{}, err
	}
	metadata, err := meta.Accessor(object)
	if err != nil {
		return nil, identity{}, fmt.Errorf("%T is not a single object with metadata", object)
	}
	id := identityOf(kind.GroupKind(), metadata.GetNamespace(), metadata.GetName())
	// Some custom resources have protobuf methods too, but the server accepts them only as JSON.
	if message, ok := object.(marshaler); ok && strings.HasPrefix(value.Type().PkgPath(), "k8s.io/api/") {
		data, err := envelope(message, kind)
		return data, id, err
	}
	if object.GetObjectKind().GroupVersionKind() != kind {
		object = object.DeepCopyObject()
		object.GetObjectKind().SetGroupVersionKind(kind)
	}
	data, err := json.Marshal(object)
	return data, id, err
}

func (c codec) kindOf(object runtime.Object) (schema.GroupVersionKind, error) {
	if kind := object.GetObjectKind().GroupVersionKind(); kind.Kind != "" && kind.Version != "" {
		return kind, nil
	}
	kinds, _, err := c.scheme.ObjectKinds(object)
	if err != nil || len(kinds) != 1 {
		return schema.GroupVersionKind{}, fmt.Errorf(
			"the kind of %T is unknown: set its apiVersion and kind, or add it to Options.Scheme", object)
	}
	return kinds[0], nil
}

type marshaler interface{ Marshal() ([]byte, error) }

func envelope(message marshaler, kind schema.GroupVersionKind) ([]byte, error) {
	raw, err := message.Marshal()
	if err != nil {
		return nil, err
	}
	unknown := runtime.Unknown{Raw: raw}
	unknown.SetGroupVersionKind(kind)
	data := make([]byte, len(envelopePrefix)+unknown.Size())
	copy(data, envelopePrefix)
	_, err = unknown.MarshalTo(data[len(envelopePrefix):])
	return data, err
}

// decode returns the scheme's type, or *unstructured.Unstructured for JSON of another kind.
func (c codec) decode(data []byte) (runtime.Object, error) {
	object, err := runtime.Decode(c.decoder, data)
	if runtime.IsNotRegisteredError(err) && !bytes.HasPrefix(data, []byte(envelopePrefix)) {
		return runtime.Decode(unstructured.UnstructuredJSONScheme, data)
	}
	return object, err
}

// hasTypeFor reports whether the scheme has a type for a resource. Built-in resources have regular plurals.
func (c codec) hasTypeFor(resource schema.GroupVersionResource) bool {
	version := resource.GroupVersion()
	for kind := range c.scheme.KnownTypes(version) {
		if plural, _ := meta.UnsafeGuessKindToResource(version.WithKind(kind)); plural == resource {
			return true
		}
	}
	return false
}
