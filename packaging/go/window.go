package bulk

import "slices"

const batchBytesMax = messageBytesMax / 4

// window has the operations whose outcomes are not yielded yet, and decides which of them can be sent. Batches follow
// the order of the list, and the server keeps the order within each. Several are in flight only if all their operations
// have one kind, and different objects.
type window struct {
	batchSize int
	// One more than the batches in flight, so that a batch is ready when another one is finished.
	batchesMax int
	isAtomic   bool

	entries []*entry
	bytes   int
	unsent  []*entry
	// The operations in flight, by name.
	sent      map[string][]*entry
	sentCount int
	// One of them, if all have its kind.
	sample *entry
}

func newWindow(options Options, write WriteOptions) *window {
	return &window{
		batchSize: options.BatchSize, batchesMax: options.BatchesInFlight + 1, isAtomic: write.Atomic,
		sent: map[string][]*entry{},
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
	w.unsent = append(w.unsent, next)
}

// takeBatch removes the next operations that can be sent, if there are any.
func (w *window) takeBatch() (batch []*entry) {
	bytes, isAlone := 0, w.sentCount == 0
	for _, next := range w.unsent {
		bytes += next.bytes
		if w.sentCount > 0 && !w.isAtomic {
			isFull := batch != nil && (len(batch) == w.batchSize || bytes > batchBytesMax)
			if isFull || isAlone && !w.mayFollow(next) || !isAlone && !w.mayOverlap(next) {
				break
			}
		}
		w.noteSent(next)
		batch = append(batch, next)
	}
	clear(w.unsent[:len(batch)])
	w.unsent = w.unsent[len(batch):]
	return batch
}

func (w *window) noteSent(next *entry) {
	if w.sentCount == 0 {
		w.sample = next
	} else if w.sample != nil && next.GroupKind != w.sample.GroupKind {
		w.sample = nil
	}
	if next.name != "" {
		w.sent[next.name] = append(w.sent[next.name], next)
	}
	w.sentCount++
}

func (w *window) mayOverlap(next *entry) bool {
	return w.sample != nil && next.GroupKind == w.sample.GroupKind &&
		!slices.ContainsFunc(w.sent[next.name], next.mayHaveObjectOf)
}

// mayFollow reports whether an operation can join the only batch in flight.
//
// A repetition of the batch must not undo a later operation on an object. A create does not: it finds its object.
func (w *window) mayFollow(next *entry) bool {
	return !slices.ContainsFunc(w.sent[next.name], func(earlier *entry) bool {
		return next.mayHaveObjectOf(earlier) && (!earlier.isCreate() || next.message.GetDelete() != nil)
	})
}

func (w *window) finish(batch []*entry, outcomes []Outcome) {
	w.sentCount -= len(batch)
	for index, finished := range batch {
		finished.outcome = &outcomes[index]
		if others := slices.DeleteFunc(w.sent[finished.name], func(e *entry) bool { return e == finished }); len(others) > 0 {
			w.sent[finished.name] = others
		} else {
			delete(w.sent, finished.name)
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
