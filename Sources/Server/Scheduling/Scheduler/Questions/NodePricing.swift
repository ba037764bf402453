import SchedulerEngine
import Wire

/// Where the prices of nodes come from. The unit is the user's.
public struct NodePricing: Sendable {
    public static let instanceTypeLabel = "node.kubernetes.io/instance-type"
    private static let priceMax: Double = 1e9

    /// The label that has a node's price.
    public var label: String?
    /// For nodes without that label.
    public var byInstanceType: [String: Double] = [:]

    public init(label: String? = nil) { self.label = label }

    /// Uses the label that `priceLabel` in the configuration of a strategy names, unless there is one already.
    mutating func adoptLabel(ofConfig config: [UInt8]?) {
        // The strategy reports an invalid configuration.
        guard label == nil, let config, case .map(let keys)? = try? Value(json: config),
            case .string(let name)? = keys["priceLabel"]
        else { return }
        label = name
    }

    /// The prices of the nodes that have one, by name.
    func prices(of nodes: [NodeDescription]) -> [String: Double] {
        var prices: [String: Double] = [:]
        for node in nodes {
            prices[node.name] =
                label.flatMap { node.labels[$0] }.flatMap(Self.price)
                ?? node.labels[Self.instanceTypeLabel].flatMap { byInstanceType[$0] }
        }
        return prices
    }

    /// Returns nil unless the text is a number from 0 to a billion.
    public static func price(_ text: String) -> Double? {
        Double(text).flatMap { (0...priceMax).contains($0) ? $0 : nil }
    }

    /// Formats a sum of prices with two to four decimals.
    public static func text(_ sum: Double) -> String {
        let units = Int64((min(max(sum, 0), 1e14) * 10_000).rounded())
        var text: String = "\(units / 10_000)." + String(10_000 + units % 10_000).dropFirst()
        for _ in 0..<2 where text.last == "0" { text.removeLast() }
        return text
    }
}
