package bulk

import (
	"context"
	"errors"
	"io"
	"iter"
	"maps"
	"slices"
	"strconv"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"

	bulkv1 "martlet.dev/bulk/v1"
)

// A call that stays open this long has succeeded, even if nothing has changed.
const establishedAfter = 30 * time.Second

// Event is a [Snapshot] or a [Change].
type Event interface{ isEvent() }

// Change reports that an object was added, modified or deleted.
type Change struct {
	Type   watch.EventType
	Object runtime.Object
	// ResourceVersion is where [Client.Follow] continues with the next change.
	ResourceVersion string
}

func (Snapshot) isEvent() {}
func (Change) isEvent()   {}

var changeTypes = map[bulkv1.Change_Kind]watch.EventType{
	bulkv1.Change_KIND_ADDED:    watch.Added,
	bulkv1.Change_KIND_MODIFIED: watch.Modified,
	bulkv1.Change_KIND_DELETED:  watch.Deleted,
}

// Follow yields a snapshot of the selected objects, in no particular order, and then their changes, across lost
// connections. With the resourceVersion of an earlier event of the same selections, it yields only later changes.
//
// If changes were compacted before the client received them, it yields another snapshot, which replaces all earlier
// objects. The sequence ends only with an error, such as that of ctx.
func (c *Client) Follow(ctx context.Context, resourceVersion string, selections ...Selection) iter.Seq2[Event, error] {
	return func(yield func(Event, error) bool) {
		request := &bulkv1.FollowRequest{View: bulkv1.View_VIEW_OBJECT, ResourceVersion: resourceVersion}
		request.Selections, request.Encoding = c.encodeSelections(selections)
		f := follower{client: c, request: request, attempts: retries{client: c}}
		for {
			err := f.call(ctx, yield)
			if err == nil {
				return
			}
			if CodeOf(err) == OutOfRange && request.ResourceVersion != "" {
				request.ResourceVersion = ""
			} else if err := f.attempts.recoverFrom(ctx, err); err != nil {
				yield(nil, err)
				return
			}
		}
	}
}

type follower struct {
	client *Client
	// Its ResourceVersion is empty until the list is complete, so that an interrupted list starts again.
	request  *bulkv1.FollowRequest
	listed   map[listKey]runtime.Object
	attempts retries
}

type listKey struct {
	selection uint32
	objectName
}

// call yields the events of one call. It returns nil if the caller stops iterating.
func (f *follower) call(ctx context.Context, yield func(Event, error) bool) error {
	call, err := f.client.connection.open(ctx, "Follow", f.request)
	if err != nil {
		return err
	}
	defer call.close()
	f.listed = map[listKey]runtime.Object{}
	openedAt := time.Now()
	for {
		var result bulkv1.FollowResult
		err := call.receive(&result)
		if err == nil || time.Since(openedAt) > establishedAfter {
			f.attempts.reset()
		}
		if err == io.EOF {
			return &CallError{Unavailable, errors.New("the server ended the call")}
		} else if err != nil {
			return err
		}
		events, err := f.events(&result)
		if err != nil {
			return err
		}
		for _, event := range events {
			if !yield(event, nil) {
				return nil
			}
		}
	}
}

func (f *follower) events(result *bulkv1.FollowResult) ([]Event, error) {
	if f.request.ResourceVersion == "" {
		return f.list(result)
	}
	events := make([]Event, len(result.Changes))
	position := result.ResourceVersion
	for index, change := range slices.Backward(result.Changes) {
		object, err := f.client.decode(change.Object)
		if err != nil {
			return nil, err
		}
		events[index] = Change{changeTypes[change.Kind], object, position}
		position = f.positionBefore(change, position)
	}
	f.request.ResourceVersion = result.ResourceVersion
	return events, nil
}

// positionBefore returns the position from which a change comes next, given the position after it.
func (f *follower) positionBefore(change *bulkv1.Change, after string) string {
	later, laterErr := strconv.ParseInt(after, 10, 64)
	own, ownErr := strconv.ParseInt(change.Object.ResourceVersion, 10, 64)
	if laterErr != nil || ownErr != nil {
		// A server of version 0.5 has a position for each selection, and only after the last change.
		return f.request.ResourceVersion
	}
	return strconv.FormatInt(min(later, own-1), 10)
}

func (f *follower) list(result *bulkv1.FollowResult) ([]Event, error) {
	for _, change := range result.Changes {
		object, err := f.client.decode(change.Object)
		if err != nil {
			return nil, err
		}
		key := listKey{change.Object.Selection, objectName{change.Object.Namespace, change.Object.Name}}
		if change.Kind == bulkv1.Change_KIND_DELETED {
			delete(f.listed, key)
		} else {
			f.listed[key] = object
		}
	}
	if !result.InitialListComplete {
		return nil, nil
	}
	f.request.ResourceVersion = result.ResourceVersion
	snapshot := Snapshot{slices.Collect(maps.Values(f.listed)), result.ResourceVersion}
	clear(f.listed)
	return []Event{snapshot}, nil
}
