import Synchronization

/// The current certificates of a server and its client CAs.
final class ServerTLS: Sendable {
    private let context: Mutex<TLSContext>

    init(_ configuration: TLSConfiguration) throws(TLSError) {
        context = Mutex(try .server(configuration))
    }

    var current: TLSContext { context.withLock { $0 } }

    func replace(by configuration: TLSConfiguration) throws(TLSError) {
        let next = try TLSContext.server(configuration)
        context.withLock { $0 = next }
    }
}
