package bulk

import (
	"cmp"
	"slices"
)

const batchBytesMax = messageBytesMax / 4

// window has the operations whose outcomes are not yielded yet, and decides which of them can be sent. An operation
// waits for the earlier ones on its object and on its prerequisites, so that all operations in flight can be repeated in
// any order.
type window struct {
	batchSize int
	// One more than the batches in flight, so that a batch is ready when another one is finished.
	batchesMax int
	isAtomic   bool
	// Of the operations that name none.
	namespace string

	entries []*entry
	bytes   int
	ready   []*entry
	// The last unfinished operation on each object, by name and namespace.
	last  map[namesake]map[string]*entry
	order order
}

// namesake tells the objects of a prerequisite from all others. Only the server knows the resources of other kinds.
type namesake struct {
	prerequisite *prerequisite
	name         string
}

func newWindow(options Options, write WriteOptions) *window {
	return &window{
		batchSize: options.BatchSize, batchesMax: options.BatchesInFlight + 1, isAtomic: write.Atomic,
		namespace: write.Namespace, last: map[namesake]map[string]*entry{},
	}
}

func (w *window) hasRoom() bool {
	if w.isAtomic || len(w.entries) == 0 {
		return true
	}
	return len(w.entries) < w.batchesMax*w.batchSize && w.bytes < w.batchesMax*batchBytesMax
}

func (w *window) add(next *entry) {
	w.entries = append(w.entries, next)
	w.bytes += next.bytes
	if next.name != "" && !w.isAtomic {
		w.awaitNamesakes(next)
	}
	if !w.isAtomic {
		isAddition := next.message.GetCreate() != nil || next.message.GetApply() != nil
		w.order.add(next, cmp.Or(next.namespace, w.namespace), isAddition && next.awaitedCount == 0)
	}
	if next.awaitedCount == 0 {
		w.ready = append(w.ready, next)
	}
}

// awaitNamesakes makes an operation wait for those that may have the same object. Only the server knows whether an
// object has a namespace.
func (w *window) awaitNamesakes(next *entry) {
	key := namesake{next.prerequisite, next.name}
	namesakes := w.last[key]
	if namesakes == nil {
		namesakes = map[string]*entry{}
		w.last[key] = namesakes
	}
	if next.namespace == "" {
		for _, earlier := range namesakes {
			next.await(earlier)
		}
		clear(namesakes)
	} else {
		next.await(namesakes[next.namespace])
		next.await(namesakes[""])
	}
	namesakes[next.namespace] = next
}

// takeBatch removes operations that are ready. There must be one.
func (w *window) takeBatch() []*entry {
	count, bytes := 1, w.ready[0].bytes
	for ; count < len(w.ready); count++ {
		bytes += w.ready[count].bytes
		if !w.isAtomic && (count == w.batchSize || bytes > batchBytesMax) {
			break
		}
	}
	batch := slices.Clone(w.ready[:count])
	w.ready = slices.Delete(w.ready, 0, count)
	return batch
}

func (w *window) finish(batch []*entry, outcomes []Outcome) {
	for index, finished := range batch {
		finished.outcome = &outcomes[index]
		if w.isAtomic {
			continue
		}
		released := w.order.finish(finished, cmp.Or(finished.namespace, w.namespace))
		for _, follower := range append(finished.followers, released...) {
			if follower.awaitedCount--; follower.awaitedCount == 0 {
				w.ready = append(w.ready, follower)
			}
		}
		key := namesake{finished.prerequisite, finished.name}
		if namesakes := w.last[key]; namesakes[finished.namespace] == finished {
			if delete(namesakes, finished.namespace); len(namesakes) == 0 {
				delete(w.last, key)
			}
		}
	}
}

// takeOutcomes removes the operations before the first unfinished one.
func (w *window) takeOutcomes() (outcomes []Outcome) {
	for len(w.entries) > 0 && w.entries[0].outcome != nil {
		outcomes = append(outcomes, *w.entries[0].outcome)
		w.bytes -= w.entries[0].bytes
		w.entries[0] = nil
		w.entries = w.entries[1:]
	}
	return outcomes
}
