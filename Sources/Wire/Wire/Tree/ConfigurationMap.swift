/// Why one of Kubernetes' configuration files cannot be used, with Kubernetes' message where it has one.
public struct ConfigurationError: Error, Equatable, CustomStringConvertible {
    public let description: String

    public init(_ description: String) { self.description = description }
}

/// A map in one of Kubernetes' configuration files.
///
/// Other fields than those that its reader names are refused, so that no setting is accepted without an effect.
public struct ConfigurationMap: Sendable {
    /// Why other fields are refused.
    public enum OtherFields: Sendable {
        /// Kubernetes does not have them either.
        case unknown
        /// Kubernetes may have them.
        case unsupported
        /// Their names may be misplaced secrets, and must not be in an error.
        case secret
    }

    /// `jwt[0].issuer`; empty for the whole file.
    public let path: String
    private let map: ValueMap
    private let otherFields: OtherFields

    /// Checks the kind and version of a file.
    ///
    /// - Parameter versions: Of the group. The first one is in the error.
    public init(
        file: Value, kind: String, group: String = "apiserver.config.k8s.io", versions: [String], fields: [String],
        otherFields: OtherFields = .unknown
    ) throws(ConfigurationError) {
        guard case .map(let map) = file, map["kind"] == .string(kind),
            versions.contains(where: { map["apiVersion"] == .string("\(group)/\($0)") })
        else {
            let article = kind.first.map("AEIOU".contains) ?? false ? "an" : "a"
            throw ConfigurationError("takes \(article) \(kind) of \(group)/\(versions[0])")
        }
        try self.init(file, path: "", fields: fields + ["apiVersion", "kind"], otherFields)
    }

    private init(
        _ value: Value, path: String, fields: [String], _ otherFields: OtherFields
    ) throws(ConfigurationError) {
        guard case .map(let map) = value else { throw ConfigurationError("\(path): must be a map") }
        (self.path, self.map, self.otherFields) = (path, map, otherFields)
        for entry in map.entries where !fields.contains(entry.key) {
            switch otherFields {
            case .unknown: throw ConfigurationError("unknown field \(goQuoted(self.path(entry.key)))")
            case .unsupported: throw problem(entry.key, "is not supported")
            case .secret: throw ConfigurationError("\(path): has an unknown field")
            }
        }
    }

    /// Returns the path of a field.
    public func path(_ field: String) -> String { path.isEmpty ? field : "\(path).\(field)" }

    /// Returns an error for the value of a field.
    public func problem(_ field: String, _ text: String) -> ConfigurationError {
        ConfigurationError("\(path(field)): \(text)")
    }

    /// Whether a field is there and not null.
    public func has(_ field: String) -> Bool { value(field) != nil }

    /// Returns nil if the field is not there.
    public func text(_ field: String) throws(ConfigurationError) -> String? {
        guard let value = value(field) else { return nil }
        guard case .string(let text) = value else { throw problem(field, "must be a string") }
        return text
    }

    /// Returns nil if the field is not there.
    public func flag(_ field: String) throws(ConfigurationError) -> Bool? {
        guard let value = value(field) else { return nil }
        guard case .bool(let flag) = value else { throw problem(field, "must be true or false") }
        return flag
    }

    /// Returns nil if the field is not there.
    public func number(_ field: String, in range: ClosedRange<Int64>) throws(ConfigurationError) -> Int64? {
        guard let value = value(field) else { return nil }
        guard case .int(let number) = value, range.contains(number) else {
            throw problem(field, "must be a whole number from \(range.lowerBound) to \(range.upperBound)")
        }
        return number
    }

    /// Returns a duration such as `1m30s`; nil if the field is not set.
    public func duration(_ field: String) throws(ConfigurationError) -> Duration? {
        guard let text = try text(field) else { return nil }
        do throws(GoDurationError) { return try GoDuration(parsing: text).duration } catch {
            throw problem(field, "takes a duration such as 10s: \(error)")
        }
    }

    /// Returns an empty list if the field is not there.
    public func texts(_ field: String) throws(ConfigurationError) -> [String] {
        var texts: [String] = []
        for (index, value) in try list(field).enumerated() {
            guard case .string(let text) = value else { throw problem("\(field)[\(index)]", "must be a string") }
            texts.append(text)
        }
        return texts
    }

    /// Returns nil if the field is not there.
    public func map(_ field: String, fields: [String]) throws(ConfigurationError) -> ConfigurationMap? {
        guard let value = value(field) else { return nil }
        return try ConfigurationMap(value, path: path(field), fields: fields, otherFields)
    }

    /// Returns an empty map if the field is not there.
    public func mapOrEmpty(_ field: String, fields: [String]) throws(ConfigurationError) -> ConfigurationMap {
        try ConfigurationMap(value(field) ?? .map(ValueMap()), path: path(field), fields: fields, otherFields)
    }

    /// Returns an empty list if the field is not there.
    ///
    /// - Parameter areSecret: Whether the maps have secrets.
    public func maps(
        _ field: String, fields: [String], areSecret: Bool = false
    ) throws(ConfigurationError) -> [ConfigurationMap] {
        var maps: [ConfigurationMap] = []
        for (index, value) in try list(field).enumerated() {
            let path = "\(path(field))[\(index)]"
            maps.append(
                try ConfigurationMap(value, path: path, fields: fields, areSecret ? .secret : otherFields))
        }
        return maps
    }

    private func list(_ field: String) throws(ConfigurationError) -> [Value] {
        guard let value = value(field) else { return [] }
        guard case .list(let list) = value else { throw problem(field, "must be a list") }
        return list
    }

    private func value(_ field: String) -> Value? { map[field].flatMap { $0 == .null ? nil : $0 } }
}
