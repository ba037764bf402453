/// The memory in which a task keeps the frames of its asynchronous functions.
///
/// The runtime grows it in blocks of 1 KB, or of a larger frame's size, and keeps the blocks until the task ends. A request
/// would allocate more than ten. Swift has no setting for the size of the first block.
enum TaskStack {
    private typealias Space = InlineArray<2048, UInt64>

    /// Leaves a block of 16 KB for the functions that the caller calls next, by having a frame of that size.
    @inline(never)
    nonisolated(nonsending) static func reserve() async {
        // Filling the frame is harmless but slow. Any rare condition that the optimizer cannot decide would do.
        guard Task.isCancelled else { return }
        var space: Space = Space(repeating: 0)
        await keep(&space)
    }

    /// The optimizer must not see that the space is unused.
    @inline(never) @_optimize(none)
    private static func keep(_ space: inout Space) async {}
}
