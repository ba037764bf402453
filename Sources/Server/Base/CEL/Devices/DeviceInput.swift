public import Wire

/// A device as the expressions of claims see it.
public struct DeviceInput: Sendable {
    public enum Attribute: Sendable {
        case int(Int64), bool(Bool), string(String), version(String)
        /// Expressions can't read lists.
        case unsupported
    }

    public var driver: String
    public var allowsMultipleAllocations: Bool
    /// Names without a domain belong to the driver.
    public var attributes: [String: Attribute]
    public var capacity: [String: Quantity]

    public init(
        driver: String, allowsMultipleAllocations: Bool = false, attributes: [String: Attribute] = [:],
        capacity: [String: Quantity] = [:]
    ) {
        (self.driver, self.allowsMultipleAllocations) = (driver, allowsMultipleAllocations)
        (self.attributes, self.capacity) = (attributes, capacity)
    }

    func value() throws(EvaluationError) -> CELValue {
        var attributes: [String: [String: CELValue]] = [:]
        for (name, attribute) in self.attributes.sorted(by: { $0.key < $1.key }) {
            let (domain, id) = parts(of: name)
            do throws(EvaluationError) { attributes[domain, default: [:]][id] = try attribute.value() } catch {
                throw EvaluationError("attribute \(name): \(error)")
            }
        }
        var capacity: [String: [String: CELValue]] = [:]
        for (name, amount) in self.capacity {
            let (domain, id) = parts(of: name)
            do throws(QuantityError) {
                capacity[domain, default: [:]][id] = .quantity(try CELQuantity(parsing: amount.text))
            } catch { throw EvaluationError("capacity \(name): \(error)") }
        }
        return CELValue(fields: [
            "driver": .string(driver), "allowMultipleAllocations": .bool(allowsMultipleAllocations),
            "attributes": .map(CELMap(Domains(attributes))), "capacity": .map(CELMap(Domains(capacity))),
        ])
    }

    private func parts(of name: String) -> (domain: String, id: String) {
        guard let slash = name.firstIndex(of: "/") else { return (driver, name) }
        return (String(name[..<slash]), String(name[name.index(after: slash)...]))
    }
}

extension DeviceInput.Attribute {
    fileprivate func value() throws(EvaluationError) -> CELValue {
        switch self {
        case .int(let int): return .int(int)
        case .bool(let bool): return .bool(bool)
        case .string(let text): return .string(text)
        case .version(let text):
            do throws(EvaluationError) { return .semver(try SemanticVersion(text)) } catch {
                throw EvaluationError("parse semantic version: \(error)")
            }
        case .unsupported: throw EvaluationError("unsupported attribute value")
        }
    }
}

/// Values by their domains. An unknown domain has none, which is no error.
private struct Domains: LazyFields {
    private let values: [String: CELValue]

    init(_ values: [String: [String: CELValue]]) { self.values = values.mapValues { CELValue(fields: $0) } }

    var names: [String] { values.keys.sorted() }

    func value(_ name: String) -> CELValue? { values[name] ?? CELValue(fields: [:]) }
    func has(_ name: String) -> Bool { values[name] != nil }
}
