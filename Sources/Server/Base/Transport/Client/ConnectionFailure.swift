import Glibc
import NIOCore
import NIOPosix

/// Returns the system's message for a failed connection attempt, without NIO's wrapping.
package func describe(_ error: any Error) -> String {
    switch error {
    case let error as NIOConnectionError:
        if let first = error.connectionErrors.first { describe(first.error) } else { "its name is not known" }
    case ChannelError.connectTimeout(let time):
        "no answer within \(time.nanoseconds / 1_000_000) ms"
    default: ListenError(error).reason
    }
}

extension HTTPClientError {
    init(connecting error: any Error) {
        switch error {
        case let error as NIOConnectionError:
            self =
                error.connectionErrors.first.map { Self(connecting: $0.error) }
                ?? .unreachable(describe(error), .unknownName)
        case ChannelError.connectTimeout: self = .unreachable(describe(error), .connectTimeout)
        // That says nothing about the server.
        case let error as IOError where error.errnoCode == EMFILE || error.errnoCode == ENFILE:
            self = .tooManyConnections
        default: self = .unreachable(describe(error))
        }
    }
}
