package bulk_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"martlet.dev/bulk"
	bulkv1 "martlet.dev/bulk/v1"
)

func parse(text string) *unstructured.Unstructured {
	object := &unstructured.Unstructured{}
	check(object.UnmarshalJSON([]byte(text)))
	return object
}

func TestOperationsOnOneObjectKeepTheirOrder(t *testing.T) {
	f := setUp()
	applied := parse(`{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}, "data": {"key": "2"}}`)
	outcomes := must(f.write(
		create("a"), bulk.Delete{Target: target("a")}, create("a"), bulk.Update{Object: configMap("a", "1")},
		bulk.Patch{Target: target("a"), Type: types.JSONPatchType,
			Data: []byte(`[{"op": "copy", "from": "/data/key", "path": "/data/copy"}]`)},
		bulk.Apply{Configuration: applied, Force: true},
		bulk.Patch{Target: target("a"), Data: []byte(`{"data": {"more": "ü"}}`)}))
	expect(t, codes(outcomes), []int{201, 200, 201, 200, 200, 200, 200})
	stored := must(f.Read(ctx, f.maps)).Objects[0].(*corev1.ConfigMap)
	expect(t, stored.Data, map[string]string{"key": "2", "copy": "1", "more": "ü"})
}

func TestFourBatchesOfProtobufAreInFlight(t *testing.T) {
	f := setUp()
	var calls atomic.Int32
	fourth := make(chan struct{})
	f.intercept = func(batch *bulkv1.Batch, send sender) (*http.Response, error) {
		if data := batch.Operations[0].GetCreate().Object; string(data[:3]) != "k8s" {
			t.Errorf("not protobuf: %q", data)
		}
		if calls.Add(1) == 4 {
			close(fourth)
		}
		<-fourth
		return send()
	}
	for index, outcome := range must(f.write(creates(40)...)) {
		expect(t, outcome.Index, index)
	}
	expect(t, f.count(), 40)
}

func TestAQueueGetsEachOutcomeBeforeItsNextOperation(t *testing.T) {
	f := setUp()
	handled := make(chan struct{})
	queue := func(yield func(bulk.Operation) bool) {
		for count := 0; count < 3 && yield(create("")); count++ {
			<-handled
		}
	}
	for outcome, err := range f.Submit(ctx, queue, f.options) {
		expect(t, must(outcome, err).Effect, bulk.EffectDone)
		expect(t, f.count(), outcome.Index+1)
		handled <- struct{}{}
	}
	expect(t, f.count(), 3)
}

func TestCancellingEndsAnIdleQueueAndItsPanicReachesTheCaller(t *testing.T) {
	f := setUp()
	idle, cancel := context.WithCancel(ctx)
	over := make(chan struct{})
	defer close(over)
	var last error
	for _, last = range f.Submit(idle, func(yield func(bulk.Operation) bool) { yield(create("")); <-over }, f.options) {
		cancel()
	}
	cancel()
	expect(t, last, context.Canceled)
	defer func() { expect(t, recover(), any("broken")) }()
	for range f.Submit(ctx, func(func(bulk.Operation) bool) { panic("broken") }, f.options) {
	}
}

func TestCreatesAndTheirPatchesShareBatches(t *testing.T) {
	f := setUp()
	var operations []bulk.Operation
	for n := range 20 {
		name := fmt.Sprint("map-", n)
		operations = append(operations, create(name), bulk.Patch{Target: target(name), Data: []byte("{}")})
	}
	queued := make(chan struct{})
	var largest atomic.Int32
	f.intercept = func(batch *bulkv1.Batch, send sender) (*http.Response, error) {
		if <-queued; len(batch.Operations) == 10 {
			largest.Store(10)
		}
		return send()
	}
	queue := func(yield func(bulk.Operation) bool) {
		defer close(queued)
		slices.Values(operations)(yield)
	}
	for outcome, err := range f.Submit(ctx, queue, f.options) {
		expect(t, must(outcome, err).Code, 201-outcome.Index%2)
	}
	expect(t, largest.Load(), 10)
}

func TestBatchesStayBelowTheMessageLimit(t *testing.T) {
	f := setUp()
	large := slices.Repeat([]bulk.Operation{bulk.Create{Object: configMap("", strings.Repeat("x", 900_000))}}, 5)
	must(f.write(large...))
	expect(t, f.count(), 5)
	f.options.Atomic = true
	_, err := f.write(large...)
	expect(t, bulk.CodeOf(err), bulk.ResourceExhausted)
}

type Widget struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
}

func (w *Widget) DeepCopyObject() runtime.Object {
	return &Widget{w.TypeMeta, *w.ObjectMeta.DeepCopy()}
}

func TestCustomObjectsCanFollowTheirNamespaceAndDefinition(t *testing.T) {
	version := schema.GroupVersion{Group: "example.com", Version: "v1"}
	scheme := runtime.NewScheme()
	scheme.AddKnownTypes(version, &Widget{})
	client := must(bulk.NewForConfig(server.config(), bulk.Options{Scheme: scheme}))
	definition := parse(`{"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
		"metadata": {"name": "widgets.example.com"}, "spec": {"group": "example.com", "scope": "Namespaced",
		"names": {"kind": "Widget", "plural": "widgets"}, "versions": [{"name": "v1", "served": true, "storage": true,
		"schema": {"openAPIV3Schema": {"type": "object"}}}]}}`)
	widget := &Widget{ObjectMeta: metav1.ObjectMeta{Name: "a", Namespace: "widgets"}}
	must(client.Write(ctx, []bulk.Operation{
		bulk.Create{Object: parse(`{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "widgets"}}`)},
		bulk.Create{Object: definition}, bulk.Create{Object: widget},
	}, bulk.WriteOptions{}))
	expect(t, widget.Kind, "")
	definitions := definition.GroupVersionKind().GroupVersion().WithResource("customresourcedefinitions")
	objects := must(client.Read(ctx,
		bulk.Selection{Resource: version.WithResource("widgets")}, bulk.Selection{Resource: definitions})).Objects
	expect(t, objects[0].(*Widget).Name, "a")
	expect(t, objects[1].(*unstructured.Unstructured).GetName(), "widgets.example.com")
}

func TestRejectionsAreStatusErrors(t *testing.T) {
	f := setUp()
	for _, test := range []struct {
		atomic, dryRun bool
		code, stored   int
	}{{true, false, 424, 0}, {false, true, 201, 0}, {false, false, 201, 1}} {
		f.options.Atomic = test.atomic
		f.options.DryRun = test.dryRun
		outcomes, err := f.write(create("a"), create("B"))
		expectError(t, err, `operation 1: ConfigMap "B" is invalid`)
		expect(t, apierrors.IsInvalid(err), true)
		expect(t, codes(outcomes), []int{test.code, 422})
		expect(t, f.count(), test.stored)
	}
}

func TestAnOperationThatCannotBeSentIsRejectedAlone(t *testing.T) {
	for code, operations := range map[int][]bulk.Operation{
		400: {
			bulk.Create{}, bulk.Create{Object: (*corev1.Pod)(nil)}, bulk.Create{Object: &Widget{}},
			bulk.Update{Object: &corev1.PodList{}}, bulk.Apply{Configuration: "text"}, bulk.Patch{Type: "other"},
			bulk.Delete{Target: target("\xff")},
		},
		413: {bulk.Create{Object: configMap("", strings.Repeat("x", 4<<20))}},
	} {
		for _, operation := range operations {
			f := setUp()
			outcomes, err := f.write(create(""), operation, create(""))
			expectError(t, err, "operation 1")
			expect(t, codes(outcomes), []int{201, code, 201})
			expect(t, outcomes[1].Effect, bulk.EffectNotDone)
			f.options.Atomic = true
			outcomes, _ = f.write(create(""), operation)
			expect(t, codes(outcomes), []int{424, code})
			expect(t, f.count(), 2)
		}
	}
}

func TestANilOperationEndsTheWrite(t *testing.T) {
	f := setUp()
	outcomes, err := f.write(append(creates(11), nil)...)
	expectError(t, err, "operation 11")
	expect(t, len(outcomes), 11)
	f.options.Atomic = true
	_, err = f.write(create(""), nil)
	expectError(t, err, "operation 1")
	f.options.FirstIndex = -1
	_, err = f.write(create(""))
	expectError(t, err, "FirstIndex")
	expect(t, f.count(), 11)
}

func TestAnAbandonedRunIsResumedWithoutDuplicates(t *testing.T) {
	f := setUp()
	f.options.RunID = "run"
	var first bulk.Outcome
	for first = range f.Submit(ctx, slices.Values(creates(60)), f.options) {
		break
	}
	expect(t, must(f.write(creates(60)...))[0].UID, first.UID)
	expect(t, f.count(), 60)
}

func TestAResumedRunDoesNotCreateDeletedObjects(t *testing.T) {
	f := setUp()
	f.options.RunID = "resumed"
	first := must(f.write(creates(3)...))
	must(f.write(bulk.Delete{Target: target(first[1].Name)}))
	f.options.FirstIndex = 1
	resumed := must(f.write(creates(3)...))
	expect(t, codes(resumed), []int{200, 200, 201})
	expect(t, resumed[0].UID, first[1].UID)
	expect(t, f.count(), 3)
}

// unknownMethod is the response of a member that does not record creates.
func unknownMethod() (*http.Response, error) {
	header := http.Header{"Content-Type": {"application/grpc"}, "Grpc-Status": {"12"}}
	return &http.Response{StatusCode: http.StatusOK, Header: header, Body: http.NoBody}, nil
}

func TestACreateIsRepeatedOnlyBetweenMembersThatRecordIt(t *testing.T) {
	for members, code := range map[string]int{"old": 201, "new-lost old old new": 200} {
		f := setUp()
		left := strings.Fields(members)
		f.intercept = func(_ *bulkv1.Batch, send sender) (*http.Response, error) {
			member := left[0]
			if left = left[1:]; member == "old" {
				return unknownMethod()
			} else if member == "new" {
				return send()
			}
			must(io.ReadAll(must(send()).Body))
			return nil, syscall.ECONNRESET
		}
		expect(t, codes(must(f.write(create("")))), []int{code})
		expect(t, len(left), 0)
	}
}

func TestAResumableRunIsNotSentToAMemberThatDoesNotRecordIt(t *testing.T) {
	f := setUp()
	f.options.RunID = "run"
	f.intercept = func(*bulkv1.Batch, sender) (*http.Response, error) { return unknownMethod() }
	_, err := f.write(create("a"))
	expectError(t, err, "upgrade all its members")
	expect(t, len(must(f.Read(ctx, f.maps)).Objects), 0)
}

func TestWritingContinuesThroughRestarts(t *testing.T) {
	f := setUp()
	signals := map[int]syscall.Signal{15: syscall.SIGKILL, 95: syscall.SIGTERM}
	for outcome, err := range f.Submit(ctx, slices.Values(creates(160)), f.options) {
		expect(t, errors.Join(err, outcome.Err), nil)
		if signal, ok := signals[outcome.Index]; ok {
			server.restart(signal)
		}
	}
	expect(t, f.count(), 160)
}

// loseFirstResults makes the connection fail after the first execution of each operation.
func (f *fixture) loseFirstResults() {
	var executed sync.Map
	f.intercept = func(batch *bulkv1.Batch, send sender) (*http.Response, error) {
		if len(batch.Operations) > 0 {
			if _, isRepeated := executed.LoadOrStore(batch.Operations[0].Id, true); !isRepeated {
				must(io.ReadAll(must(send()).Body))
				return nil, syscall.ECONNRESET
			}
		}
		return send()
	}
}

func TestOutcomesAreTrueAfterALostResult(t *testing.T) {
	f := setUp()
	versioned := configMap("c", "new")
	created := must(f.write(create("a"), create("b"), create("c"), create("d"), create("e")))
	versioned.ResourceVersion = created[2].ResourceVersion
	addFinalizer := []byte(`[{"op": "add", "path": "/metadata/finalizers/-", "value": "example.com/b"}]`)
	for _, test := range []struct {
		operation bulk.Operation
		atomic    bool
		effect    bulk.Effect
	}{
		{create(""), false, bulk.EffectDone},
		{create("a"), false, bulk.EffectUnknown},
		{create("Invalid"), false, bulk.EffectUnknown},
		{bulk.Delete{Target: target("a"), UID: created[0].UID}, false, bulk.EffectDone},
		{bulk.Delete{Target: target("e")}, false, bulk.EffectUnknown},
		{bulk.Patch{Target: target("b"), Data: []byte(`{"metadata": {"finalizers": ["example.com/a"]}}`)}, true,
			bulk.EffectDone},
		{bulk.Patch{Target: target("b"), Type: types.JSONPatchType, Data: addFinalizer}, false, bulk.EffectUnknown},
		{bulk.Update{Object: versioned}, false, bulk.EffectDone},
		{bulk.Delete{Target: target("d")}, true, bulk.EffectUnknown},
	} {
		f.loseFirstResults()
		f.options.Atomic = test.atomic
		outcomes, err := f.write(test.operation)
		expect(t, outcomes[0].Effect, test.effect)
		expect(t, errors.As(err, new(*bulk.RejectedError)), test.effect == bulk.EffectNotDone)
		expect(t, errors.As(err, new(*bulk.UnknownOutcomeError)), test.effect == bulk.EffectUnknown)
	}
	stored := must(f.Read(ctx, f.maps)).Objects
	expect(t, len(stored), 3)
	expect(t, stored[0].(*corev1.ConfigMap).Finalizers, []string{"example.com/a", "example.com/b"})
}

func TestAnInterruptedWriteSparesWhatAnotherClientWritesMeanwhile(t *testing.T) {
	patch := bulk.Patch{Target: target("a"), Data: []byte(`{"data": {"key": "own"}}`)}
	update := bulk.Update{Object: configMap("a", "own")}
	for _, operation := range []bulk.Operation{patch, update, bulk.Delete{Target: target("a")}} {
		for _, isLost := range []bool{true, false} {
			f := setUp()
			must(f.write(create("a")))
			_, isDelete := operation.(bulk.Delete)
			var calls atomic.Int32
			f.intercept = func(_ *bulkv1.Batch, send sender) (*http.Response, error) {
				if calls.Add(1) > 1 {
					return send()
				}
				must(io.ReadAll(must(send()).Body))
				var other bulk.Operation = bulk.Update{Object: configMap("a", "other")}
				if isDelete {
					other = bulk.Create{Object: configMap("a", "other")}
				}
				must(f.write(other))
				if isLost {
					return nil, syscall.ECONNRESET
				}
				return respond(&bulkv1.Outcome{Code: 504, Effect: bulkv1.Effect_EFFECT_UNKNOWN, RetryAfterSeconds: 1})
			}
			outcomes, _ := f.write(operation)
			expect(t, outcomes[0].Effect, map[bool]bulk.Effect{true: bulk.EffectUnknown, false: bulk.EffectDone}[isDelete])
			expect(t, must(f.Read(ctx, f.maps)).Objects[0].(*corev1.ConfigMap).Data["key"], "other")
		}
	}
}

func TestADenialProvesNothingAboutALostAttempt(t *testing.T) {
	f := setUp()
	status := metav1.Status{Message: `admission webhook "a" denied the request`}
	for code, operation := range map[int32]bulk.Operation{
		400: create("a"), 422: create("a"), 404: bulk.Delete{Target: target("a"), UID: "given"},
	} {
		var calls atomic.Int32
		f.intercept = func(*bulkv1.Batch, sender) (*http.Response, error) {
			if calls.Add(1) == 1 {
				return nil, syscall.ECONNRESET
			}
			return respond(&bulkv1.Outcome{
				Code: code, Cause: bulkv1.Cause_CAUSE_WEBHOOK, Message: status.Message, Status: must(status.Marshal()),
			})
		}
		for _, want := range []bulk.Effect{bulk.EffectUnknown, bulk.EffectNotDone} {
			outcomes, err := f.write(operation)
			expectError(t, err, "denied the request")
			expect(t, outcomes[0].Effect, want)
		}
	}
}

func TestTheClientRepeatsWhatTheServerHasNot(t *testing.T) {
	f := setUp()
	jsonPatch := bulk.Patch{Target: target("a"), Type: types.JSONPatchType, Data: []byte("[]")}
	for _, test := range []struct {
		operation bulk.Operation
		first     *bulkv1.Outcome
		effect    bulk.Effect
	}{
		{jsonPatch, &bulkv1.Outcome{Code: 504, Effect: bulkv1.Effect_EFFECT_UNKNOWN, RetryAfterSeconds: 1},
			bulk.EffectUnknown},
		{create(""), &bulkv1.Outcome{Code: 500, Message: "failed calling webhook"}, bulk.EffectNotDone},
		{create(""), &bulkv1.Outcome{Code: 504, Effect: bulkv1.Effect_EFFECT_UNKNOWN, RetryAfterSeconds: 1},
			bulk.EffectDone},
		{create(""), &bulkv1.Outcome{Code: 504, Effect: bulkv1.Effect_EFFECT_UNKNOWN}, bulk.EffectUnknown},
	} {
		var calls atomic.Int32
		f.intercept = func(_ *bulkv1.Batch, send sender) (*http.Response, error) {
			if calls.Add(1) == 1 {
				return respond(test.first)
			}
			return send()
		}
		outcomes, _ := f.write(test.operation)
		expect(t, outcomes[0].Effect, test.effect)
	}
}

func TestAThrottledOperationIsNotOvertaken(t *testing.T) {
	f := setUp()
	var calls atomic.Int32
	f.intercept = func(_ *bulkv1.Batch, send sender) (*http.Response, error) {
		if calls.Add(1) == 1 {
			return respond(&bulkv1.Outcome{Id: 0, Code: 429, RetryAfterSeconds: 1})
		}
		return send()
	}
	// The namespace of an operation may be named or not.
	named := target("b")
	named.Namespace = f.options.Namespace
	expect(t, codes(must(f.write(create("b"), bulk.Delete{Target: named}))), []int{201, 200})
	expect(t, f.count(), 0)
}

func TestAMissingOutcomeIsAnError(t *testing.T) {
	f := setUp()
	f.intercept = func(*bulkv1.Batch, sender) (*http.Response, error) { return respond() }
	_, err := f.write(create("a"))
	expectError(t, err, "no outcome for operation 0")
}

func TestCancellingEndsRetries(t *testing.T) {
	f := setUp()
	ctx, cancel := context.WithCancel(ctx)
	f.intercept = func(*bulkv1.Batch, sender) (*http.Response, error) {
		cancel()
		return nil, syscall.ECONNRESET
	}
	_, err := f.Write(ctx, creates(1), f.options)
	expect(t, err, context.Canceled)
}
