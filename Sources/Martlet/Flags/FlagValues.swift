import ArgumentParser
import ByteText

/// The flags of a command with their values, for /flagz.
enum FlagValues {
    /// Flags whose values are secrets.
    private static let classified: Set = ["join-token"]
    /// Flags that are not named after their properties.
    private static let customNames: [String: String] = ["_controllerNames": "controllers"]

    /// Returns the values by the names of the flags, without dashes.
    static func all(of command: any ParsableArguments) -> [String: String] {
        var flags: [String: String] = [:]
        for (label, wrapper) in Mirror(reflecting: command).children {
            // The value of a property `dataDir` is in its wrapper, `_dataDir`.
            guard let label, label.hasPrefix("_"),
                let value = Mirror(reflecting: wrapper).descendant("_parsedValue", "value")
            else { continue }
            if let group = value as? any ParsableArguments {
                flags.merge(all(of: group)) { $1 }
                continue
            }
            let name =
                customNames[label]
                ?? label.dropFirst().runes.map { $0.isUppercase ? "-\($0.lowercased())" : "\($0)" }.joined()
            flags[name] = classified.contains(name) && !text(value).isEmpty ? "CLASSIFIED" : text(value)
        }
        return flags
    }

    private static func text(_ value: Any) -> String {
        let mirror = Mirror(reflecting: value)
        return switch mirror.displayStyle {
        case .optional: mirror.children.first.map { text($0.value) } ?? ""
        case .collection: mirror.children.map { text($0.value) }.joined(separator: ",")
        default: "\(value)"
        }
    }
}
