import APIClient
import Glibc

/// Returns freed memory to the system.
///
/// The allocator has an arena for each core, and each keeps nearly all the pages that it has ever needed. Large
/// requests run on one thread after another, so resident memory would grow until every arena had served the largest.
enum FreeMemory {
    private typealias Trim = @convention(c) (Int) -> Int32
    private static let interval = Duration.seconds(10)

    /// Runs until the task is cancelled.
    static func keepReturning(_ time: some TimeSource) async {
        // Swift does not import malloc.h. Other C libraries lack the function, and return memory by themselves.
        guard let symbol = unsafe dlsym(nil, "malloc_trim") else { return }
        let trim = unsafe unsafeBitCast(symbol, to: Trim.self)
        while true {
            do { try await time.sleep(for: interval) } catch { return }
            _ = trim(0)
        }
    }
}
