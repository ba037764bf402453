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
