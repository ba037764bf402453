package bulk_test

import (
	"cmp"
	"errors"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"martlet.dev/bulk"
	bulkv1 "martlet.dev/bulk/v1"
)

func outcomeOf(attempt string) *bulkv1.Outcome {
	code := map[string]int32{
		"ok": 200, "busy": 500, "full": 500, "webhook-down": 500, "webhook-404": 404, "denied": 403, "missing": 404,
		"exists": 409, "conflict": 409,
	}[attempt]
	if attempt == "ok" {
		return &bulkv1.Outcome{Code: code, Effect: bulkv1.Effect_EFFECT_DONE}
	}
	outcome := &bulkv1.Outcome{
		Code: code, Effect: bulkv1.Effect_EFFECT_NOT_DONE, Cause: bulkv1.Cause_CAUSE_OTHER,
		Status: must((&metav1.Status{Code: code, Message: attempt}).Marshal()),
	}
	switch attempt {
	case "busy":
		outcome.Cause = bulkv1.Cause_CAUSE_STORE_INTERRUPTED
		outcome.RetryAfterSeconds = 1
	case "webhook-404":
		outcome.Cause = bulkv1.Cause_CAUSE_WEBHOOK
	}
	return outcome
}

func TestTheSharedRetryCases(t *testing.T) {
	operations := map[string]bulk.Operation{
		"create":      create("a"),
		"apply":       bulk.Apply{Configuration: map[string]any{"apiVersion": "v1", "kind": "ConfigMap"}},
		"update":      bulk.Update{Object: configMap("a", "")},
		"merge-patch": bulk.Patch{Target: target("a"), Type: types.MergePatchType, Data: []byte("{}")},
		"json-patch":  bulk.Patch{Target: target("a"), Type: types.JSONPatchType, Data: []byte("[]")},
		"delete":      bulk.Delete{Target: target("a")},

		"delete-unseen": bulk.Delete{Target: target("a")},
		"delete-by-uid": bulk.Delete{Target: target("a"), UID: "given"},
	}
	effects := map[string]bulk.Effect{"done": bulk.EffectDone, "rejected": bulk.EffectNotDone, "unknown": bulk.EffectUnknown}
	path := cmp.Or(os.Getenv("TEST_CASES"), "../../Tests/BulkTests/Cases") + "/retries.txt"
	f := setUp()
	for _, line := range strings.Split(string(must(os.ReadFile(path))), "\n") {
		if line == "" || line[0] == '#' {
			continue
		}
		columns := strings.Split(line, " | ")
		words, attempts := strings.Fields(columns[0]), strings.Fields(columns[1])
		f.options.Atomic, f.options.DryRun = slices.Contains(words, "atomic"), slices.Contains(words, "dry-run")
		f.intercept = func(batch *bulkv1.Batch, _ sender) (*http.Response, error) {
			if len(batch.Operations) == 0 {
				return respond()
			}
			attempt := attempts[0]
			if attempts = attempts[1:]; attempt == "lost" {
				return nil, errors.New("lost")
			}
			if attempt == "reset" {
				response := must(respond())
				response.Body = io.NopCloser(iotest.ErrReader(errors.New("stream error: INTERNAL_ERROR")))
				return response, nil
			}
			return respond(outcomeOf(attempt))
		}
		outcomes, err := f.write(operations[words[len(words)-1]])
		if len(outcomes) != 1 || outcomes[0].Effect != effects[columns[2]] || len(attempts) > 0 {
			t.Errorf("%s: got %v (%v), and did not make the attempts %v", line, outcomes, err, attempts)
		}
	}
}
