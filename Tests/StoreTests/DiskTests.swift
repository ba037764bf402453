import Store
import StoreCore
import Testing

#if canImport(Glibc)
    import Glibc
#else
    import Musl
#endif

@Suite("A file that nobody reads any more")
struct DiskTests {
    /// All of it at once would keep syncs of the log waiting.
    @Test(arguments: [4096, 9 << 20])
    func isGivenBackBitByBit(bytes: Int) throws {
        let scratch = try Scratch()
        let path = scratch.path + "/spare"
        let descriptor = try PosixDisk().create(path, bytes: bytes, isWritten: false)
        defer { close(descriptor) }
        try PosixDisk().erase(path)
        #expect(try scratch.names() == [])
        let left = lseek(descriptor, 0, SEEK_END)
        #expect(left == min(bytes, 1 << 20))
    }

    @Test func needNotBeThere() throws {
        let scratch = try Scratch()
        try PosixDisk().erase(scratch.path + "/spare")
        #expect(try scratch.names() == [])
    }
}

@Test("A disk's error names the file, and not its descriptor")
func diskErrorNamesFile() throws {
    let full = try PosixDisk().open("/dev/full")
    defer { close(full) }
    let byte: [UInt8] = [1]
    #expect(throws: StoreError.system(operation: "write", file: "/dev/full", code: ENOSPC)) {
        try unsafe PosixDisk().write(byte.span.bytes, to: full, at: 0)
    }
}
