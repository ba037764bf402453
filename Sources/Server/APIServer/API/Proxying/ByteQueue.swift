/// Bytes on their way from several tasks to one. A writer waits until the reader has taken what others have written.
actor ByteQueue {
    private var pending: [UInt8]
    private var isEnded = false
    private var reader: CheckedContinuation<Void, Never>?
    private var writers: [CheckedContinuation<Void, Never>] = []

    init(_ first: [UInt8] = []) { pending = first }

    /// Does nothing after the end.
    func write(_ bytes: [UInt8]) async {
        while !pending.isEmpty, !isEnded { await withCheckedContinuation { writers.append($0) } }
        guard !isEnded, !bytes.isEmpty else { return }
        pending = bytes
        reader?.resume()
        reader = nil
    }

    /// Returns the next bytes, and waits if there are none; nil at the end, or if the task is cancelled.
    func next() async -> [UInt8]? {
        await withTaskCancellationHandler {
            await take()
        } onCancel: {
            Task { await end() }
        }
    }

    private func take() async -> [UInt8]? {
        while pending.isEmpty, !isEnded { await withCheckedContinuation { reader = $0 } }
        guard !pending.isEmpty else { return nil }
        defer {
            pending = []
            resumeWriters()
        }
        return pending
    }

    func end() {
        isEnded = true
        reader?.resume()
        reader = nil
        resumeWriters()
    }

    private func resumeWriters() {
        for writer in writers { writer.resume() }
        writers = []
    }
}
