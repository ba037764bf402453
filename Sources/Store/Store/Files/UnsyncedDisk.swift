package import StoreCore

/// A disk that does not wait until data has reached it, for stores that end with their process.
package struct UnsyncedDisk: Disk {
    private let disk = PosixDisk()

    package init() {}

    package func create(_ path: String, bytes: Int, isWritten: Bool) throws(StoreError) -> Int32 {
        // Writing a file ahead only makes later syncs faster.
        try disk.create(path, bytes: bytes, isWritten: false)
    }

    package func open(_ path: String) throws(StoreError) -> Int32 { try disk.open(path) }

    package func write(_ bytes: RawSpan, to descriptor: Int32, at offset: Int) throws(StoreError) {
        try disk.write(bytes, to: descriptor, at: offset)
    }

    package func sync(_ descriptor: Int32) throws(StoreError) {}
    package func rename(_ path: String, to other: String) throws(StoreError) { try disk.rename(path, to: other) }
    package func remove(_ path: String) throws(StoreError) { try disk.remove(path) }
    package func syncDirectory(_ path: String) throws(StoreError) {}
}
