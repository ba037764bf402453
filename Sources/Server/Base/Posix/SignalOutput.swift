import Crashes
import Glibc

/// Writes text to a file from a signal handler, through a buffer on the stack.
@safe struct SignalOutput: TextSink {
    /// Swift allocates larger temporary buffers on the heap.
    private static let bufferBytes: Int = 1024

    private let file: Int32
    private let buffer: UnsafeMutableRawBufferPointer
    private var count: Int = 0
    private var isComplete: Bool = true

    private init(_ file: Int32, _ buffer: UnsafeMutableRawBufferPointer) {
        self.file = file
        unsafe self.buffer = buffer
    }

    /// Returns whether all of the text was written.
    @discardableResult
    static func write(to file: Int32, _ produce: (inout SignalOutput) -> Void) -> Bool {
        unsafe withUnsafeTemporaryAllocation(byteCount: bufferBytes, alignment: 1) { buffer in
            var output = unsafe SignalOutput(file, buffer)
            produce(&output)
            output.flush()
            return output.isComplete
        }
    }

    mutating func put(byte: UInt8) {
        if count == Self.bufferBytes { flush() }
        unsafe buffer[count] = byte
        count += 1
    }

    private mutating func flush() {
        if unsafe Glibc.write(file, buffer.baseAddress, count) != count { isComplete = false }
        count = 0
    }
}
