import Glibc
import Store
import StoreCore
import Synchronization
import TemporaryFiles
import Testing

@testable import Posix

/// The real disk, with a record of the calls that change names.
private final class WatchedDisk: Disk {
    private let disk = PosixDisk()
    private let calls = Mutex<[String]>([])
    var names: [String] { calls.withLock { $0 } }

    func create(_ path: String, bytes: Int, isWritten: Bool) throws(StoreError) -> Int32 {
        try disk.create(path, bytes: bytes, isWritten: isWritten)
    }
    func open(_ path: String) throws(StoreError) -> Int32 { try disk.open(path) }
    func write(_ bytes: RawSpan, to descriptor: Int32, at offset: Int) throws(StoreError) {
        try disk.write(bytes, to: descriptor, at: offset)
    }
    func sync(_ descriptor: Int32) throws(StoreError) {
        try disk.sync(descriptor)
        calls.withLock { $0.append("sync file") }
    }
    func rename(_ path: String, to other: String) throws(StoreError) {
        try disk.rename(path, to: other)
        calls.withLock { $0.append("rename to \(other)") }
    }
    func remove(_ path: String) throws(StoreError) { try disk.remove(path) }
    func syncDirectory(_ path: String) throws(StoreError) {
        try disk.syncDirectory(path)
        calls.withLock { $0.append("sync \(path)") }
    }
}

@Suite("Small files")
struct FilesTests {
    private let directory = TemporaryDirectory()

    @Test("are there after a power failure, as are the directories that they are in")
    func synced() throws {
        let disk = WatchedDisk()
        let pki = directory.path + "/data/pki"
        try Files.makeDirectory(pki, disk: disk)
        #expect(disk.names == ["sync \(directory.path)", "sync \(directory.path)/data"])
        try Files.write([1, 2], to: pki + "/ca.key", disk: disk)
        #expect(disk.names.dropFirst(2) == ["sync file", "rename to \(pki)/ca.key", "sync \(pki)"])
        #expect(try Files.read(pki + "/ca.key") == [1, 2])
    }

    @Test("are named by errors about them, whatever failed")
    func errors() throws {
        let error = #expect(throws: FileError.self) {
            try Files.write([1], to: directory.path + "/no/file")
        }
        #expect(error?.description == "cannot write \(directory.path)/no/file.new: No such file or directory")
        // A disk that takes names, and no bytes.
        let full = unsafe open("/dev/full", O_WRONLY | O_CLOEXEC)
        defer { close(full) }
        let byte: [UInt8] = [1]
        #expect(throws: StoreError.system(operation: "write", file: "/dev/full", code: ENOSPC)) {
            try unsafe PosixDisk().write(byte.span.bytes, to: full, at: 0)
        }
    }
}
