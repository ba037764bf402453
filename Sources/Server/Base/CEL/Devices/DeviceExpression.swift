/// An expression that selects devices for a claim, compiled once.
///
/// - Source: dynamic-resource-allocation/cel/compile.go.
public struct DeviceExpression: Sendable {
    /// Why an expression is invalid or has no usable value, with Kubernetes' message.
    public struct Problem: Error, Hashable, CustomStringConvertible {
        public let description: String
    }

    private static let environment: Environment = {
        let device = ObjectType(
            source: .fields(
                [
                    "driver": .string, "allowMultipleAllocations": .bool,
                    "attributes": .map(.string, .map(.string, .dyn)),
                    "capacity": .map(.string, .map(.string, .opaque(.quantity))),
                ], name: "kubernetes.DRADevice"))
        var environment = Environment(variables: ["device": .object(device)], shape: .device)
        environment.allowsBindings = true
        return environment
    }()

    /// The scheduler evaluates a selector for every device, while other pods wait.
    private static let stepsMax: Int = 100_000

    private let program: Program

    public init(_ source: String) throws(Problem) {
        do { program = try Program(source, in: Self.environment) } catch { throw Problem(description: error.message) }
        guard program.type == .bool || program.type == .dyn else {
            throw Problem(description: "must evaluate to bool or the unknown type, not \(program.type.declaredName)")
        }
    }

    /// Why a new selector cannot have the expression; nil if it can.
    public var errorInNewRule: String? { program.errorInNewRule?.message }

    /// Estimated cost of the largest device.
    public var costMax: UInt64 { program.estimatedCost.max }

    /// Whether the expression may cost more than Kubernetes allows.
    public var isTooComplex: Bool { costMax > UInt64(Program.costMax) }

    public func selects(_ device: DeviceInput) throws(Problem) -> Bool {
        var cost = 0
        let result: CELValue
        do throws(EvaluationError) {
            result = try program.run(["device": try device.value()], stepsMax: Self.stepsMax, cost: &cost)
        } catch { throw Problem(description: "\(error)") }
        guard case .bool(let isSelected) = result else {
            throw Problem(
                description: "CEL result of type \(result.type.plainName) could not be converted to bool: "
                    + "type conversion error from '\(result.type.plainName)' to 'bool'")
        }
        return isSelected
    }
}

extension Shape {
    /// The largest sizes that the API allows for a device.
    fileprivate static let device: Shape = {
        func map(_ domain: Shape, _ values: Shape, hasFields: Bool = false) -> Shape {
            Shape(countMax: 32, keys: domain, items: values, hasFields: hasFields)
        }
        let (domain, name) = (Shape(countMax: 63), Shape(countMax: 32))
        return Shape(fields: [
            "driver": Shape(countMax: 63), "allowMultipleAllocations": Shape(countMax: 1),
            "attributes": map(domain, map(name, Shape(countMax: 64), hasFields: true)),
            "capacity": map(domain, map(name, Shape(countMax: 0))),
        ])
    }()
}
