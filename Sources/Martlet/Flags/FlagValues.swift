import ArgumentParser

/// The flags of a parsed command with their values, for /flagz and for the settings that members compare.
///
/// The command line is not enough: a flag that is left out has its default, which members compare too.
enum FlagValues {
    /// Flags whose values are secrets.
    private static let classified: Set = ["join-token"]

    /// Returns the values by the names of the flags, without dashes.
    static func all(of command: any ParsableArguments) -> [String: String] {
        var flags: [String: String] = [:]
        for (name, property) in properties(of: command) {
            let value: Any = property.wrappedValue
            flags[name] = classified.contains(name) && !text(value).isEmpty ? "CLASSIFIED" : text(value)
        }
        return flags
    }

    /// What a flag takes.
    enum Kind {
        case text
        /// The flag can be repeated.
        case texts
        case bool, integer, fraction
        /// The flag takes no value.
        case `switch`
    }

    /// Returns the kinds by the names of the flags.
    static func kinds(of command: any ParsableArguments) -> [String: Kind] {
        properties(of: command).mapValues { property in
            let type: Any.Type = type(of: property.wrappedValue as Any)
            if property is Flag<Bool> { return .switch }
            if type == [String].self { return .texts }
            if type == Bool.self || type == Bool?.self { return .bool }
            if type == Double.self || type == Double?.self { return .fraction }
            return type == String.self || type == String?.self ? .text : .integer
        }
    }

    private static func properties(of command: any ParsableArguments) -> [String: any ParsedProperty] {
        var flags: [String: any ParsedProperty] = [:]
        for case (let label?, let property as any ParsedProperty) in Mirror(reflecting: command).children {
            if let group = property.wrappedValue as? any ParsableArguments {
                flags.merge(properties(of: group)) { $1 }
                continue
            }
            // The wrapper of `dataDir` is `_dataDir`, and its flag is `--data-dir`.
            let name: String = label.dropFirst().runes.map { $0.isUppercase ? "-\($0.lowercased())" : "\($0)" }.joined()
            flags[name] = property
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

/// A property wrapper of ArgumentParser.
private protocol ParsedProperty {
    associatedtype Value
    var wrappedValue: Value { get }
}

extension Argument: ParsedProperty {}
extension Flag: ParsedProperty {}
extension Option: ParsedProperty {}
extension OptionGroup: ParsedProperty {}
