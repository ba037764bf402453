import Glibc
import NIOPosix

/// The system's table of names.
public enum HostName {
    /// Returns the IP addresses of a name.
    ///
    /// - Throws: ``HTTPClientError/unreachable(_:)`` if there is none.
    public static func addresses(of name: String) async throws(HTTPClientError) -> [String] {
        let found: [String]
        // The lookup blocks its thread.
        do { found = try await NIOThreadPool.singleton.runIfActive { lookup(name) } } catch { throw .cancelled }
        if found.isEmpty { throw .unreachable("no such host") }
        return found
    }

    private static func lookup(_ name: String) -> [String] {
        var hints = unsafe addrinfo()
        unsafe hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        var list: UnsafeMutablePointer<addrinfo>?
        guard unsafe getaddrinfo(name, nil, &hints, &list) == 0 else { return [] }
        defer { unsafe freeaddrinfo(list) }
        var addresses: [String] = []
        var next = unsafe list
        while let entry = unsafe next {
            var text = [CChar](repeating: 0, count: Int(NI_MAXHOST))
            let status = unsafe getnameinfo(
                entry.pointee.ai_addr, entry.pointee.ai_addrlen, &text, socklen_t(text.count), nil, 0, NI_NUMERICHOST)
            if status == 0 {
                addresses.append(String(decoding: text.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self))
            }
            unsafe next = entry.pointee.ai_next
        }
        return addresses
    }
}
