import ByteText
import Controllers
import Kubernetes
import Logging
import Posix

/// The IPv4 networks that this machine has routes to, without routes as wide as a default route.
struct MachineNetworks: Sendable {
    /// For a new cluster, the preferred one first.
    private static let serviceRanges: [ServiceRange] =
        [.standard] + ["10.96.0.0/16", "172.30.0.0/16", "198.18.0.0/16"].compactMap { ServiceRange($0) }

    /// Includes the routes that a node has to its cluster's pods.
    let all: [IPv4Range]
    /// The links of the interface with the default route, and its gateway.
    let primary: [IPv4Range]

    /// - Parameter routes: The kernel's routing table, in the format of /proc/net/route.
    init(routes: String) {
        let table = routes.split(separator: "\n").dropFirst().map { $0.split(separator: "\t") }.filter { $0.count > 7 }
        let standard = table.first { $0[7] == "00000000" }
        let links = table.filter { $0[0] == standard?[0] && $0[2] == "00000000" }
        let gateway = standard.flatMap { $0[2] == "00000000" ? nil : Self.range($0[2], mask: "FFFFFFFF") }
        primary = links.compactMap { Self.range($0[1], mask: $0[7]) } + [gateway].compactMap { $0 }
        all = primary + table.compactMap { Self.range($0[1], mask: $0[7]) }
    }

    /// The kernel prints addresses in hexadecimal, last byte first.
    private static func range(_ address: Substring, mask: Substring) -> IPv4Range? {
        guard let number = UInt32(address, radix: 16), let bits = UInt32(mask, radix: 16) else { return nil }
        let bytes: [String] = [0, 8, 16, 24].map { (shift: UInt32) in "\(UInt8(truncatingIfNeeded: number >> shift))" }
        return IPv4Range("\(bytes.joined(separator: "."))/\(bits.nonzeroBitCount)")
    }

    /// Returns the Service CIDR for a new cluster: the first that overlaps neither a network nor the pods' range.
    func freeServiceRange(pods: IPv4Range?) -> ServiceRange {
        let taken = all + [pods].compactMap { $0 }
        let free = Self.serviceRanges.first { range in
            IPv4Range(range.description).map { !taken.contains(where: $0.overlaps) } ?? false
        }
        return free ?? .standard
    }

    /// Returns the kernel's routing table; empty if it cannot be read.
    static func readRoutes() -> String {
        do throws(FileError) { return String(decoding: try Files.read("/proc/net/route"), as: UTF8.self) } catch {
            Logger(label: "serve").debug("the routes of this machine are not known: \(error)")
            return ""
        }
    }
}
