import APIErrors
import Wire

/// Why a flag's value cannot be a property of simulated nodes.
public struct NodeSettingError: Error, Equatable, CustomStringConvertible {
    public let description: String
}

// The values of flags, which `martlet serve`, `martlet dev` and martlet-nodes check alike.
extension NodeTemplate {
    /// Parses an amount of CPU or memory.
    public static func capacity(_ text: String) throws(NodeSettingError) -> Quantity {
        guard let quantity = try? Quantity(parsing: text), quantity.sign >= 0 else {
            throw NodeSettingError(description: "takes a quantity such as 8, 500m or 64Gi, not \(text.quoted)")
        }
        return quantity
    }

    /// Parses labels of the form `KEY=VALUE`.
    public static func labels(_ texts: [String]) throws(NodeSettingError) -> [String: String] {
        var labels: [String: String] = [:]
        for text in texts {
            let parts = text.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
            guard parts.count == 2, !parts[0].isEmpty else {
                throw NodeSettingError(description: "\(text.quoted) is not KEY=VALUE")
            }
            if let problem = (Syntax.qualifiedName(parts[0]) + Syntax.labelValue(parts[1])).first {
                throw NodeSettingError(description: "\(text.quoted) is not a valid label: \(problem)")
            }
            labels[parts[0]] = parts[1]
        }
        return labels
    }
}
