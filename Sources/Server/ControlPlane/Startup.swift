import Synchronization

/// What a control plane learns after it has created its API server, which reads it here.
final class Startup: Sendable {
    private let url = Mutex<String?>(nil)
    private let isComplete = Atomic<Bool>(false)

    /// The server's URL for clients on other machines; nil until it listens, as the system may choose the port.
    var serverURL: String? { url.withLock { $0 } }
    var hasBuiltInObjects: Bool { isComplete.load(ordering: .acquiring) }

    func recordListening(at serverURL: String) { url.withLock { $0 = serverURL } }
    func recordBuiltInObjects() { isComplete.store(true, ordering: .releasing) }
}
