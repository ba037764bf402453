/// A port at one address of a node, or at the addresses of all nodes.
package struct NodePortKey: Hashable, Sendable {
    private static let prefix: String = "ports.martlet.dev/"

    /// `80/TCP`
    package let port: String
    /// Nil for all nodes, including those that are added later.
    package let address: String?

    package init(_ port: String, at address: String?) {
        self.port = port
        self.address = address
    }

    /// `ports.martlet.dev/80-TCP`, or `ports.martlet.dev/80-192.0.2.1-TCP`. A type cannot have colons.
    package var conditionType: String {
        let middle: String = address.map { "-" + $0.replacing(":", with: "_") + "-" } ?? "-"
        return Self.prefix + port.replacing("/", with: middle)
    }

    package init?(conditionType: String) {
        guard conditionType.hasPrefix(Self.prefix) else { return nil }
        let parts: [String] = conditionType.trimmingPrefix(Self.prefix).split(separator: "-").map(String.init)
        switch parts.count {
        case 2: self.init("\(parts[0])/\(parts[1])", at: nil)
        case 3: self.init("\(parts[0])/\(parts[2])", at: parts[1].replacing("_", with: ":"))
        default: return nil
        }
    }
}
