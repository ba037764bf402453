import Glibc
import Synchronization
import TemporaryFiles
import Testing

@testable import Posix

@Suite("Small files")
struct FilesTests {
    private let directory = TemporaryDirectory()

    @Test("are there after a power failure, as are the directories that they are in")
    func synced() throws {
        let root = Files.resolved(directory.path)
        let pki = root + "/data/pki"
        let syncs = Mutex<[String]>([])
        let sync = FileSync { descriptor in
            let moment = Files.exists(pki + "/ca.key") ? " after the rename" : ""
            syncs.withLock { $0.append(Files.resolved("/proc/self/fd/\(descriptor)") + moment) }
            return FileSync.durable.succeeds(descriptor)
        }
        try Files.makeDirectory(pki, sync: sync)
        try Files.write([1, 2], to: pki + "/ca.key", sync: sync)
        #expect(syncs.withLock { $0 } == [root, root + "/data", pki + "/ca.key.new", pki + " after the rename"])
        #expect(try Files.read(pki + "/ca.key") == [1, 2])
    }

    @Test("are named by errors about them, whatever failed")
    func errors() throws {
        let error = #expect(throws: FileError.self) {
            try Files.write([1], to: directory.path + "/no/file")
        }
        #expect(error?.description == "cannot write \(directory.path)/no/file.new: No such file or directory")
    }

    @Test("are not replaced if the sync fails")
    func failedSync() throws {
        let path = directory.path + "/file"
        try Files.write([1], to: path)
        let failing = FileSync { _ in fsync(-1) == 0 }
        let error = #expect(throws: FileError.self) { try Files.write([2], to: path, sync: failing) }
        #expect(error?.description == "cannot sync \(path).new: Bad file descriptor")
        #expect(try Files.read(path) == [1])
    }
}
