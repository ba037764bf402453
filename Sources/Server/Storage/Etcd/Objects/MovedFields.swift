import GRPC
import Wire

/// The fields that an earlier version of the API has in other places than the present one.
///
/// - Source: generated.proto of each version in staging/src/k8s.io/api.
struct MovedFields {
    /// One field. Paths begin at the message that contains the field in both versions.
    struct Move {
        enum Target {
            case field([String])
            /// For an integer that the present version has in an annotation of the object.
            case annotation(String)
        }

        /// The earlier path in JSON.
        let names: [String]
        /// The earlier path in protobuf. It begins like no other field of the message that has not moved.
        let numbers: [Int]
        let target: Target

        /// - Parameters:
        ///   - earlier: Names with dots between them.
        ///   - present: The same; nil if the path has not changed.
        init(_ earlier: String, _ numbers: Int..., to present: String? = nil) {
            names = earlier.split(separator: ".").map(String.init)
            self.numbers = numbers
            target = .field((present ?? earlier).split(separator: ".").map(String.init))
        }

        init(_ earlier: String, _ numbers: Int..., annotation: String) {
            names = earlier.split(separator: ".").map(String.init)
            self.numbers = numbers
            target = .annotation(annotation)
        }
    }

    /// By apiVersion, and by the present name of the message.
    static let all: [String: [String: [Move]]] = {
        let rollback = [Move("rollbackTo.revision", 8, 1, annotation: "deprecated.deployment.rollback.to")]
        let shares = [
            "kubernetes.flowcontrol.v1.LimitedPriorityLevelConfiguration": [
                Move("assuredConcurrencyShares", 1, to: "nominalConcurrencyShares")
            ]
        ]
        let ingresses = [
            "kubernetes.networking.v1.IngressSpec": [Move("backend", 1, to: "defaultBackend")],
            "kubernetes.networking.v1.IngressBackend": [
                Move("serviceName", 1, to: "service.name"), Move("servicePort", 2, 2, to: "service.port.number"),
                Move("servicePort", 2, 3, to: "service.port.name"),
            ],
        ]
        let exactly = [
            ("deviceClassName", 2), ("selectors", 3), ("allocationMode", 4), ("count", 5), ("adminAccess", 6),
            ("tolerations", 8), ("capacity", 9),
        ]
        let basic = [
            "attributes", "capacity", "consumesCounters", "nodeName", "nodeSelector", "allNodes", "taints",
            "bindsToNode", "bindingConditions", "bindingFailureConditions", "allowMultipleAllocations",
            "nodeAllocatableResourceMappings",
        ]
        return [
            "apps/v1beta1": ["kubernetes.apps.v1.DeploymentSpec": rollback],
            "discovery.k8s.io/v1beta1": [
                "kubernetes.discovery.v1.Endpoint": [Move("topology", 5, to: "deprecatedTopology"), Move("hints", 7)]
            ],
            "extensions/v1beta1": ingresses.merging([
                "kubernetes.apps.v1.DeploymentSpec": rollback,
                "kubernetes.apps.v1.DaemonSetSpec": [
                    Move("templateGeneration", 5, annotation: "deprecated.daemonset.template.generation")
                ],
            ]) { first, _ in first },
            "flowcontrol.apiserver.k8s.io/v1beta1": shares,
            "flowcontrol.apiserver.k8s.io/v1beta2": shares,
            "networking.k8s.io/v1beta1": ingresses,
            "node.k8s.io/v1alpha1": [
                "kubernetes.node.v1.RuntimeClass": [
                    Move("spec.runtimeHandler", 2, 1, to: "handler"), Move("spec.overhead", 2, 2, to: "overhead"),
                    Move("spec.scheduling", 2, 3, to: "scheduling"),
                ]
            ],
            "rbac.authorization.k8s.io/v1alpha1": [
                "kubernetes.rbac.v1.PolicyRule": [
                    Move("apiGroups", 3), Move("resources", 4), Move("resourceNames", 5), Move("nonResourceURLs", 6),
                ],
                "kubernetes.rbac.v1.Subject": [Move("apiVersion", 2, to: "apiGroup")],
            ],
            "resource.k8s.io/v1beta1": [
                "kubernetes.resource.v1.DeviceRequest":
                    exactly.map { Move($0, $1, to: "exactly.\($0)") } + [Move("firstAvailable", 7)],
                "kubernetes.resource.v1.DeviceSubRequest": [Move("tolerations", 7), Move("capacity", 8)],
                "kubernetes.resource.v1.Device": basic.enumerated().map { Move("basic.\($1)", 2, $0 + 1, to: $1) },
            ],
        ]
    }()

    private let moves: [String: [Move]]
    /// What the moves so far add to the object.
    private(set) var annotations: [String: String] = [:]

    /// Returns nil for a version without moved fields.
    init?(of apiVersion: String) {
        guard let moves = Self.all[apiVersion] else { return nil }
        self.moves = moves
    }

    /// Returns the type of a field's elements if moves can be inside of them.
    ///
    /// Moved fields are in the API group's own types, none of which contains itself. So the schema limits the recursion.
    private static func innerType(of field: Field?) -> MessageType? {
        guard let field, field.kind == .message, !field.isMap, let type = field.type else { return nil }
        return type.name.hasPrefix("kubernetes.core.") || type.name.hasPrefix("kubernetes.meta.") ? nil : type
    }

    /// Returns the fields along a path.
    static func fields(_ path: [String], of type: MessageType) -> [Field] {
        var owner: MessageType? = type
        return path.map { name in
            guard let field = owner?.field(name) else { preconditionFailure("\(type.name) has no \(path)") }
            owner = field.type
            return field
        }
    }

    // MARK: Protobuf

    /// A value on its way to a field of the present version.
    private struct Placed {
        var path: ArraySlice<Field>
        let value: WireField.Value
    }

    /// Returns a message of the earlier version as one of `type`.
    mutating func apply(toProtobuf bytes: [UInt8], of type: MessageType) throws(FieldReader.Failure) -> [UInt8] {
        let moves = moves[type.name] ?? []
        var placed: [Placed] = []
        for found in try WireField.all(in: bytes) {
            let own = moves.filter { $0.numbers.first == found.number }
            if own.isEmpty, let field = type.field(found.number) {
                placed.append(Placed(path: [field], value: found.value))
            }
            for move in own {
                for value in try found.value.values(at: move.numbers.dropFirst()) {
                    switch (move.target, value) {
                    case (.annotation(let key), .number(let number)): annotations[key] = "\(Int64(bitPattern: number))"
                    case (.annotation, .bytes): throw FieldReader.Failure("\(move.names[0]) is not a number")
                    case (.field(let path), _):
                        let fields = Self.fields(path, of: type)
                        // Go writes empty fields, which must not create the message that they move into.
                        if let last = fields.last, last.presence != .optional, !last.isList, value.isZero { continue }
                        placed.append(Placed(path: fields[...], value: value))
                    }
                }
            }
        }
        return try encode(placed)
    }

    private mutating func encode(_ placed: [Placed]) throws(FieldReader.Failure) -> [UInt8] {
        var bytes: [UInt8] = []
        let byNumber = Dictionary(grouping: placed) { $0.path.first?.number ?? 0 }
        for (number, values) in byNumber.sorted(by: { $0.key < $1.key }) {
            let deeper = values.filter { $0.path.count > 1 }.map { Placed(path: $0.path.dropFirst(), value: $0.value) }
            if !deeper.isEmpty { bytes += WireField(number: number, value: .bytes(try encode(deeper))).bytes }
            for one in values where one.path.count == 1 {
                var value = one.value
                if case .bytes(let inner) = value, let type = Self.innerType(of: one.path.first) {
                    value = .bytes(try apply(toProtobuf: inner, of: type))
                }
                bytes += WireField(number: number, value: value).bytes
            }
        }
        return bytes
    }

    // MARK: JSON

    /// Returns a message of the earlier version, or a list of them, as one of `type`.
    mutating func apply(toJSON value: Value, of type: MessageType) -> Value {
        if case .list(let elements) = value { return .list(elements.map { apply(toJSON: $0, of: type) }) }
        guard case .map(var members) = value else { return value }
        let moves = moves[type.name] ?? []
        for move in moves { members[move.names[0]] = nil }
        for move in moves {
            guard let found = value.member(at: move.names) else { continue }
            switch move.target {
            case .annotation(let key): if case .int(let number) = found { annotations[key] = "\(number)" }
            case .field(let path):
                // An integer or string has one move for each of its forms.
                let isText = if case .string = found { true } else { false }
                guard isText == (Self.fields(path, of: type).last.map { $0.kind == .string && !$0.isList && !$0.isMap })
                else { continue }
                members.set(found, at: path[...])
            }
        }
        var result = Value.map(members)
        for field in type.fields {
            guard let inner = Self.innerType(of: field), case .map(var members) = result else { continue }
            if field.isInline {
                result = apply(toJSON: result, of: inner)
            } else if let member = members[field.name] {
                members[field.name] = apply(toJSON: member, of: inner)
                result = .map(members)
            }
        }
        return result
    }
}

/// A field of a protobuf message. Kubernetes' earlier versions have none of a fixed size.
private struct WireField {
    enum Value {
        case number(UInt64)
        case bytes([UInt8])

        var isZero: Bool {
            switch self {
            case .number(let number): number == 0
            case .bytes(let bytes): bytes.isEmpty
            }
        }

        /// Returns the values at a path inside of this one.
        func values(at path: ArraySlice<Int>) throws(FieldReader.Failure) -> [Value] {
            guard let number = path.first else { return [self] }
            guard case .bytes(let bytes) = self else { throw FieldReader.Failure("a number is in place of a message") }
            var values: [Value] = []
            for field in try WireField.all(in: bytes) where field.number == number {
                values += try field.value.values(at: path.dropFirst())
            }
            return values
        }
    }

    let number: Int
    let value: Value

    static func all(in message: [UInt8]) throws(FieldReader.Failure) -> [WireField] {
        var reader = FieldReader(message)
        var fields: [WireField] = []
        while let field = try reader.next() {
            let value: Value =
                if case .varint(let number) = field.value { .number(number) } else { .bytes(try reader.array(field)) }
            fields.append(WireField(number: field.number, value: value))
        }
        return fields
    }

    var bytes: [UInt8] {
        var writer = FieldWriter()
        switch value {
        case .bytes(let bytes): writer.addElement(number, bytes)
        case .number(let value) where value != 0: writer.add(number, value)
        case .number:
            // The writer omits a zero, which differs from an absent field here.
            writer.add(number, 1)
            return writer.bytes.dropLast() + [0]
        }
        return writer.bytes
    }
}

extension ValueMap {
    fileprivate mutating func set(_ value: Value, at path: ArraySlice<String>) {
        guard let name = path.first else { return }
        guard path.count > 1 else { return self[name] = value }
        var inner = self[name]?.asMap ?? ValueMap()
        inner.set(value, at: path.dropFirst())
        self[name] = .map(inner)
    }
}
