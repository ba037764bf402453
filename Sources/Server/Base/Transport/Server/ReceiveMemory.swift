import NIOCore

/// The read buffer of an event loop, used by one channel at a time.
///
/// NIO would keep one for every channel, which costs 16 KB for each idle watch.
final class ReceiveMemory: @unchecked Sendable {
    private static let bytesMax = 16_384
    private var idle: ByteBuffer?

    /// Call on the loop, like all methods of this class.
    fileprivate func borrow(_ allocator: ByteBufferAllocator) -> ByteBuffer {
        guard var buffer = idle else { return allocator.buffer(capacity: Self.bytesMax) }
        // NIO can write without a copy only if this reference is gone.
        idle = nil
        buffer.clear()
        return buffer
    }

    /// Returns a buffer after its contents are processed.
    func release(_ buffer: ByteBuffer) {
        if buffer.capacity >= Self.bytesMax { idle = buffer }
    }
}

/// Provides a channel with the buffer of its event loop. Requires `maxMessagesPerRead` 1.
///
/// The first buffer of a channel is small, because NIO keeps it for the channel's lifetime.
struct LoopReceiveAllocator: RecvByteBufferAllocator {
    private static let firstBytesMax = 512
    private let memory: ReceiveMemory
    private var isFirst = true

    init(_ memory: ReceiveMemory) {
        self.memory = memory
    }

    func buffer(allocator: ByteBufferAllocator) -> ByteBuffer {
        isFirst ? allocator.buffer(capacity: Self.firstBytesMax) : memory.borrow(allocator)
    }

    /// Nil prevents NIO from reusing a buffer of its own.
    func nextBufferSize() -> Int? { nil }

    mutating func record(actualReadBytes: Int) -> Bool {
        isFirst = false
        return false
    }
}
