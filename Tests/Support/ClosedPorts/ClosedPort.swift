import Glibc

/// A port of 127.0.0.1 that refuses connections until it is released.
///
/// The port of a stopped server does not: another test's server may take it, and a process that another test is
/// starting holds a copy of the listener until it has loaded its program. A test may still listen on this port.
public struct ClosedPort: Sendable {
    public let number: Int
    private let descriptor: Int32

    public init() {
        let descriptor: Int32 = socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        var isOn: Int32 = 1
        var address: sockaddr_in = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_addr.s_addr = INADDR_LOOPBACK.bigEndian
        var size: socklen_t = socklen_t(MemoryLayout<sockaddr_in>.size)
        let isBound: Bool = unsafe withUnsafeMutablePointer(to: &address) {
            unsafe $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                unsafe bind(descriptor, $0, size) == 0 && getsockname(descriptor, $0, &size) == 0
            }
        }
        let isShared: Bool = unsafe setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &isOn, 4) == 0
        precondition(isBound && isShared, "no port on 127.0.0.1")
        self.descriptor = descriptor
        number = Int(UInt16(bigEndian: address.sin_port))
    }

    public func release() { close(descriptor) }
}
