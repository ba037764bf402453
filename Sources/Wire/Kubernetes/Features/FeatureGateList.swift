/// The syntax of `--feature-gates`.
///
/// - Source: staging/src/k8s.io/component-base/featuregate/feature_gate.go, including the messages.
package enum FeatureGateList {
    package struct Problem: Error, CustomStringConvertible {
        package let description: String
    }

    /// Splits `A=true,kube:B=false`.
    package static func values(_ text: String) throws(Problem) -> [String: Bool] {
        var values: [String: Bool] = [:]
        for part in text.split(separator: ",") {
            let named = part.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
            if named.count > 1, named[0] != "kube" {
                throw Problem(description: "component not registered: \(named[0])")
            }
            let halves = named[named.count - 1].split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
                .map { $0.drop(while: \.isWhitespace) }
            let name = String(halves[0])
            guard halves.count == 2 else { throw Problem(description: "missing bool value for \(name)") }
            guard let value = bool(String(halves[1])) else {
                throw Problem(
                    description: "invalid value of \(name)=\(halves[1]), err: strconv.ParseBool: "
                        + "parsing \"\(halves[1])\": invalid syntax")
            }
            values[name] = value
        }
        return values
    }

    /// Parses a boolean like Go.
    package static func bool(_ text: String) -> Bool? {
        switch text {
        case "1", "t", "T", "true", "TRUE", "True": true
        case "0", "f", "F", "false", "FALSE", "False": false
        default: nil
        }
    }
}
