package bulk

import "slices"

const batchBytesMax = messageBytesMax / 4

// window has the operations whose outcomes are not yielded yet, and decides which of them can be sent. An operation
// waits for the earlier ones on its object, so that all operations in flight can be repeated in any order.
type window struct {
	batchSize int
	// One more than the batches in flight, so that a batch is ready when another one is finished.
	batchesMax int
	isAtomic   bool

	entries []*entry
	bytes   int
	ready   []*entry
	// The last unfinished operation on each object, by name and namespace.
	last map[string]map[string]*entry
}

func newWindow(options Options, isAtomic bool) *window {
	return &window{
		batchSize: options.BatchSize, batchesMax: options.BatchesInFlight + 1, isAtomic: isAtomic,
		last: map[string]map[string]*entry{},
	}
}

func (w *window) accepts(next *entry) bool {
	if w.isAtomic || len(w.entries) == 0 {
		return true
	}
	hasRoom := len(w.entries) < w.batchesMax*w.batchSize && w.bytes < w.batchesMax*batchBytesMax
	return hasRoom && next.stage() == w.entries[0].stage()
}

func (w *window) add(next *entry) {
	w.entries = append(w.entries, next)
	w.bytes += next.bytes
	if next.name != "" && !w.isAtomic {
		w.order(next)
	}
	if next.awaitedCount == 0 {
		w.ready = append(w.ready, next)
	}
}

// order makes an operation wait for those that may have the same object. Only the server knows the resource of a kind,
// and whether an object has a namespace.
func (w *window) order(next *entry) {
	namesakes := w.last[next.name]
	if namesakes == nil {
		namesakes = map[string]*entry{}
		w.last[next.name] = namesakes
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
		for _, follower := range finished.followers {
			if follower.awaitedCount--; follower.awaitedCount == 0 {
				w.ready = append(w.ready, follower)
			}
		}
		if namesakes := w.last[finished.name]; namesakes[finished.namespace] == finished {
			if delete(namesakes, finished.namespace); len(namesakes) == 0 {
				delete(w.last, finished.name)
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
