import Authorization
import Registry

extension RequestTarget {
    /// Subresources whose responses last as long as the client likes.
    private static let longRunning: Set<String> = ["attach", "exec", "log", "portforward", "proxy"]

    /// Whether no time limit applies, and the request does not count as one of those in flight.
    ///
    /// - Source: kube-apiserver's BasicLongRunningRequestCheck.
    public var isLongRunning: Bool {
        verb == "watch" || subresource.map(Self.longRunning.contains) ?? false
    }

    /// Whether `target` may be of such a request other than a watch. Much faster than parsing it.
    public static func mayBeLongRunning(_ target: String) -> Bool {
        // Each begins a segment of the path. No other path of a resource is likely to have these letters.
        var target = target
        return target.withUTF8 { bytes in
            for slash in 0..<max(0, bytes.count - 3) where unsafe bytes[slash] == UInt8(ascii: "/") {
                let start = unsafe (bytes[slash + 1], bytes[slash + 2], bytes[slash + 3])
                if beginnings.contains(where: { $0 == start }) { return true }
            }
            return false
        }
    }

    /// The first three letters of each of these subresources.
    private static let beginnings = longRunning.map { Array($0.utf8) }.map { ($0[0], $0[1], $0[2]) }
}
