public import StoreCore

#if canImport(Glibc)
    internal import Glibc
#else
    internal import Musl
#endif

extension Store {
    /// Creates the directory of a member that is about to join, and checks that it can hold a log. The log itself needs
    /// the ID that the cluster assigns.
    ///
    /// - Throws: ``StoreError/locked(directory:)``, ``StoreError/noSpace``, ``StoreError/system(operation:file:code:)``.
    public static func prepare(directory path: String, options: StoreOptions = StoreOptions()) throws(StoreError) {
        let directory = try Directory(path)
        defer { directory.unlock() }
        let trial = directory.file("trial.new")
        try options.disk.remove(trial)
        let descriptor = try options.disk.create(trial, bytes: options.segmentBytesMin, isWritten: true)
        defer { closeFile(descriptor) }
        try options.disk.remove(trial)
        try options.disk.sync(descriptor)
    }
}

/// Within `Store`, its own `close` hides the system's.
private func closeFile(_ descriptor: Int32) { close(descriptor) }
