/// Tells whether a store is open, without changing its directory.
package enum StoreLock {
    /// - Throws: ``StoreError/locked(directory:)`` if another process has the store open.
    package static func checkIsFree(directory: String) throws {
        _ = try FileLock(directory)
    }
}
