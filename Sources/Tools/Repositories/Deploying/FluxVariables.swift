import Manifests
import Wire

/// The `postBuild` variables of a Flux Kustomization.
struct FluxVariables: Sendable {
    /// The names of the variables that have no value in an object.
    struct Missing {
        /// Only the cluster has their values.
        var unknown: Set<String> = []
        /// Nothing sets them, and they have no default.
        var unset: Set<String> = []
    }

    var values: [String: String] = [:]
    /// The variables of Secrets and encrypted ConfigMaps, which are never substituted.
    var withheld: Set<String> = []
    /// False if the cluster may have further variables.
    var areComplete = true

    private static let switchKey = "kustomize.toolkit.fluxcd.io/substitute"
    private static let addedBytesMax: Int = 256 << 20

    /// Whether the objects stay within a limit even if each variable has the longest value.
    func fit(_ manifests: [Manifest]) -> Bool {
        let count: Int = manifests.reduce(0) { $0 + $1.bytes.count(where: { $0 == UInt8(ascii: "$") }) }
        return values.values.allSatisfy { $0.utf8.count <= Self.addedBytesMax / max(1, count) }
    }

    func substituted(in object: ValueMap, missing: inout Missing) -> ValueMap {
        let isDisabled: Bool = ["labels", "annotations"].contains {
            object.text("metadata", $0, Self.switchKey) == "disabled"
        }
        guard !isDisabled, !values.isEmpty || !withheld.isEmpty || !areComplete else { return object }
        return Value.map(object).replacingStrings { written, isKey in
            let text: String = substituted(text: written, &missing)
            // Flux substitutes in YAML that quotes only what needs it, so the result can be of another type.
            guard !isKey, text != written, written.first.map({ $0 == "$" || $0.isNumber }) == true,
                !["\n", ": ", " #"].contains(where: { written.contains($0) })
            else { return .string(text) }
            return (try? ConfigurationFile(whole: Array("value: \(text)".utf8)))?.maps.first?["value"] ?? .string(text)
        }.asMap ?? object
    }

    private func substituted(text: String, _ missing: inout Missing) -> String {
        var result = ""
        var rest: Substring = text[...]
        while let start = rest.firstIndex(of: "$") {
            result += rest[..<start]
            rest = rest[start...]
            guard rest.hasPrefix("${") else {
                result += "$"
                rest = rest.dropFirst(rest.hasPrefix("$$") ? 2 : 1)
                continue
            }
            var depth = 0
            let expression: Substring = rest.dropFirst(2).prefix { character in
                if character == "{" { depth += 1 } else if character == "}" { depth -= 1 }
                return depth >= 0
            }
            guard depth < 0 else { break }
            let known: String? = value(of: expression, &missing)
            if known == nil { missing.unknown.insert(String(Self.name(in: expression))) }
            result += known ?? "${\(expression)}"
            rest = rest[expression.endIndex...].dropFirst()
        }
        return result + rest
    }

    /// Knows `NAME`, and `NAME:=default` with a text or another plain variable as the default.
    private func value(of expression: Substring, _ missing: inout Missing) -> String? {
        let name: Substring = Self.name(in: expression)
        guard let value = value(named: String(name)) else { return nil }
        let operation: Substring = expression[name.endIndex...]
        if operation.isEmpty, !name.isEmpty, values[String(name)] == nil { missing.unset.insert(String(name)) }
        if operation.isEmpty { return value }
        guard let sign = [":=", ":-", "="].first(where: { operation.hasPrefix($0) }) else { return nil }
        guard value.isEmpty else { return value }
        let standard: Substring = operation.dropFirst(sign.count)
        guard standard.contains("${") else { return String(standard) }
        let inner = String(Self.name(in: standard.dropFirst(2)))
        return String(standard) == "${\(inner)}" ? self.value(of: inner[...], &missing) : nil
    }

    private func value(named name: String) -> String? {
        values[name]?.replacing("\n", with: "") ?? (areComplete && !withheld.contains(name) ? "" : nil)
    }

    private static func name(in expression: Substring) -> Substring {
        expression.prefix { $0.isLetter || $0.isNumber || $0 == "_" }
    }
}
