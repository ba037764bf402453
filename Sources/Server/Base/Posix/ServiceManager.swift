import Glibc
import Logging

/// Tells systemd, or another service manager with the same protocol (sd_notify), how far the server is.
package enum ServiceManager {
    /// Sends `READY=1`, `STOPPING=1` or another assignment. Does nothing if no service manager has started the
    /// process.
    package static func notify(_ state: String) {
        guard let name = unsafe getenv("NOTIFY_SOCKET") else { return }
        let path = unsafe String(cString: name)
        guard !send(state, to: path) else { return }
        Logger(label: "serve").warning(
            "the service manager cannot be told \(state) at \(path): \(unsafe String(cString: strerror(errno)))")
    }

    private static func send(_ state: String, to path: String) -> Bool {
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        var name = Array(path.utf8)
        guard !name.isEmpty, name.count < MemoryLayout.size(ofValue: address.sun_path) else {
            errno = ENAMETOOLONG
            return false
        }
        // An @ stands for the null byte that begins a name outside the file system.
        if name[0] == UInt8(ascii: "@") { name[0] = 0 }
        unsafe withUnsafeMutableBytes(of: &address.sun_path) { unsafe $0.copyBytes(from: name) }
        let length = socklen_t(MemoryLayout.offset(of: \sockaddr_un.sun_path)! + name.count)
        let socket = socket(AF_UNIX, Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        guard socket >= 0 else { return false }
        defer { close(socket) }
        let bytes = Array(state.utf8)
        // The kernel reads `length` bytes of the address, which has them.
        return unsafe withUnsafePointer(to: &address) { pointer in
            unsafe pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                unsafe sendto(socket, bytes, bytes.count, Int32(MSG_NOSIGNAL), $0, length)
            }
        } == bytes.count
    }
}
