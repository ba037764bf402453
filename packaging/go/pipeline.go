package bulk

import (
	"cmp"
	"context"
	"errors"
	"iter"
)

// produced is an operation, or the end of the operations if entry is nil.
type produced struct {
	entry    *entry
	err      error
	panicked any
}

// produce encodes operations until they end, one is nil, or ctx ends.
func (c *Client) produce(ctx context.Context, operations iter.Seq[Operation], options WriteOptions, to chan<- produced) {
	send := func(next produced) bool {
		select {
		case to <- next:
			return true
		case <-ctx.Done():
			return false
		}
	}
	end := produced{err: errors.New("the iterator of the operations has exited its goroutine")}
	defer func() {
		if end.panicked = recover(); !send(end) && end.panicked != nil {
			panic(end.panicked)
		}
	}()
	var err error
	index := options.FirstIndex
	for operation := range operations {
		var next *entry
		if next, err = c.entry(operation, index, options.RunID); err != nil || !send(produced{entry: next}) {
			break
		}
		index++
	}
	end.err = cmp.Or(err, ctx.Err())
}

type finishedBatch struct {
	entries  []*entry
	outcomes []Outcome
	err      error
}

// pipeline sends the operations of one write whenever fewer than BatchesInFlight batches are in flight.
type pipeline struct {
	client  *Client
	options WriteOptions
	window  *window
	// Nil after the last operation.
	input <-chan produced
	// An operation that the window has not accepted yet.
	held     *entry
	inFlight int
	results  chan finishedBatch
	// Ends the write after the earlier operations.
	inputErr error
	// Ends the write after the batches in flight.
	failure error
}

// run returns nil if all operations have their outcomes, or if yield returns false.
func (p *pipeline) run(ctx context.Context, yield func(Outcome, error) bool) error {
	for {
		for _, outcome := range p.window.takeOutcomes() {
			if !yield(outcome, nil) {
				return nil
			}
		}
		if p.held != nil && p.window.hasRoom() {
			p.window.add(p.held)
			p.held = nil
		}
		p.send(ctx)
		if p.inFlight == 0 && (p.failure != nil || p.input == nil) {
			return cmp.Or(p.failure, p.inputErr)
		}
		p.wait(ctx)
	}
}

func (p *pipeline) send(ctx context.Context) {
	if p.failure != nil || p.options.Atomic && (p.input != nil || p.inputErr != nil) {
		return
	}
	for ; p.inFlight < cap(p.results); p.inFlight++ {
		batch := p.window.takeBatch()
		if batch == nil {
			return
		}
		go func() {
			outcomes, err := p.client.execute(ctx, batch, p.options)
			p.results <- finishedBatch{batch, outcomes, err}
		}()
	}
}

func (p *pipeline) wait(ctx context.Context) {
	input, cancelled := p.input, ctx.Done()
	if p.held != nil || p.failure != nil {
		input = nil
	}
	if p.failure != nil {
		cancelled = nil
	}
	select {
	case next := <-input:
		if next.panicked != nil {
			panic(next.panicked)
		}
		if p.held = next.entry; p.held == nil {
			p.input = nil
			p.inputErr = next.err
		}
	case result := <-p.results:
		p.inFlight--
		if result.err == nil {
			p.window.finish(result.entries, result.outcomes)
		}
		p.failure = cmp.Or(p.failure, result.err)
	case <-cancelled:
		p.failure = ctx.Err()
	}
}
