import APIErrors
import Kubernetes
import Validation
import Wire

extension Registry {
    /// Executes an operation on the scale subresource of any kind.
    func scale(_ operation: Operation) async throws(APIError) -> Outcome {
        var object: Operation = operation
        object.subresource = nil
        object.keepAuthorization(of: operation)
        let main: Operation = object
        switch operation.verb {
        case .get:
            let tree = try await requestedForm(of: get(main), main)
            return .tree(try Self.scale(of: tree, main).tree, status: 200)
        case .update:
            let asked = try decodedScale(operation)
            try Self.checkName(of: asked, operation)
            return try await setScale(main) { (current: Message) async throws(APIError) in
                try await ownedAndScaled(current, asked, operation)
            }
        case .patch where operation.write.patch == .apply:
            let body = try AppliedBody(operation)
            return try await setScale(main) { (current: Message) async throws(APIError) in
                let applied = try await apply(body, to: current, operation)
                var wanted = try Self.scale(of: applied, main)
                wanted.metadata = body.identity(over: wanted.metadata)
                try setNamespace(of: &wanted.tree, operation)
                try Self.checkName(of: wanted, operation)
                return try meant(applied, by: wanted, operation)
            }
        case .patch:
            let patch = try PatchBody(operation)
            return try await setScale(main) { (current: Message) async throws(APIError) in
                let patched = try patch.applied(to: Self.scale(of: current, main).tree)
                let wanted = AutoscalingV1.Scale(unchecked: try inNamespace(patched, operation))
                try Self.checkName(of: wanted, operation)
                return try await ownedAndScaled(current, wanted, operation)
            }
        default: throw .methodNotAllowed
        }
    }

    private func decodedScale(_ operation: Operation) throws(APIError) -> AutoscalingV1.Scale {
        guard let scale = AutoscalingV1.Scale(try inNamespace(decode(operation), operation)) else {
            throw .badRequest("the body is no Scale")
        }
        return scale
    }

    private static func checkName(of scale: AutoscalingV1.Scale, _ operation: Operation) throws(APIError) {
        let name = operation.name ?? ""
        guard scale.metadata.name == name else { throw .nameMismatch(scale.metadata.name, path: name) }
    }

    private func setScale(
        _ operation: Operation, _ make: @Sendable (Message) async throws(APIError) -> Message
    ) async throws(APIError) -> Outcome {
        let changed = try await change(operation, name: operation.name ?? "", retries: true) {
            (current: Message) async throws(APIError) in Proposal(try await make(current), from: .scale)
        }
        let tree = try await requestedForm(of: changed, operation)
        return .tree(try Self.scale(of: tree, operation).tree, status: 200)
    }

    /// Returns an object with the replicas of a Scale. The request's manager owns them, unless they become 0.
    private func ownedAndScaled(
        _ current: Message, _ wanted: AutoscalingV1.Scale, _ operation: Operation
    ) async throws(APIError) -> Message {
        var object: Message = try scaled(current, wanted, operation)
        var owned: Message = object
        // A Scale has no field for 0 replicas, so Kubernetes records that the field is removed.
        if wanted.spec.replicas == 0 {
            if let path = operation.type.structure?.scale?.specReplicas {
                if current.content.number(at: path) != 0 { owned.content.set(nil, at: path) }
            } else if Self.scale(of: current).spec.replicas != 0 {
                owned["spec"] = owned["spec"].map { Self.setting($0, "replicas", nil) }
            }
        }
        await recordOwners(of: &owned, OwnedWrite(old: current), operation)
        object.managedFields = owned.managedFields
        return object
    }

    func scaled(_ current: Message, _ wanted: AutoscalingV1.Scale, _ operation: Operation) throws(APIError) -> Message {
        var new = try meant(current, by: wanted, operation)
        let replicas = Value.int(Int64(wanted.spec.replicas))
        if let paths = operation.type.structure?.scale {
            new.content.set(replicas, at: paths.specReplicas)
        } else {
            new["spec"] = new["spec"].map { Self.setting($0, "replicas", replicas) }
        }
        new.shareUnchangedParts(with: current)
        return new
    }

    /// Validates a Scale, and returns its object with the resourceVersion that it requires.
    private func meant(
        _ object: Message, by scale: AutoscalingV1.Scale, _ operation: Operation
    ) throws(APIError) -> Message {
        try Self.check(scale, rulesContext(operation))
        try checkIsMeant(object.metadata, by: scale, operation)
        var object = object
        if !scale.metadata.namesNoVersion { object.metadata.resourceVersion = scale.metadata.resourceVersion }
        return object
    }

    /// Checks that a Scale with a uid has the object's. A client can know an earlier object of the same name.
    private func checkIsMeant(
        _ current: MetaV1.ObjectMeta, by scale: AutoscalingV1.Scale, _ operation: Operation
    ) throws(APIError) {
        let given = scale.metadata.uid
        guard !given.isEmpty, given != current.uid else { return }
        guard operation.verb == .patch else {
            throw .uidMismatch(
                operation.qualified, namespace: operation.namespace, name: current.name, given: given,
                actual: current.uid)
        }
        let resource = GroupResource(group: operation.type.group, resource: "\(operation.resource.name)/scale")
        throw .conflict(
            resource, current.name,
            because: "Precondition failed: UID in precondition: \(given), UID in object meta: \(current.uid)")
    }

    private static func check(_ scale: AutoscalingV1.Scale, _ context: ValidationContext) throws(APIError) {
        let errors = ObjectRules.errors(inScale: scale.tree, context)
        guard !errors.isEmpty else { return }
        throw .invalid(GroupKind(group: "autoscaling", kind: "Scale"), scale.metadata.name, causes: errors.map(\.cause))
    }

    private static func setting(_ value: Value, _ field: String, _ to: Value?) -> Value {
        guard case .message(var message) = value else { return value }
        message[field] = to
        return .message(message)
    }

    /// Returns the spec.replicas, status.replicas and selector of an object as a Scale. For a custom kind, the paths
    /// are in its definition.
    ///
    /// - Throws: 500 for a custom object without replicas.
    static func scale(
        of tree: Message, _ operation: Operation
    ) throws(APIError) -> AutoscalingV1.Scale {
        var scale = Self.scale(of: tree)
        guard let paths = operation.type.structure?.scale else { return scale }
        let content = tree.content
        guard let replicas = content.number(at: paths.specReplicas) else {
            throw .internalError("the spec replicas field \(paths.specReplicas.quoted) does not exist")
        }
        scale.spec.replicas = replicas
        scale.status.replicas = content.number(at: paths.statusReplicas) ?? 0
        if let path = paths.labelSelector, case .string(let text)? = content.value(at: path) {
            scale.status.selector = text
        }
        return scale
    }

    private static func scale(of tree: Message) -> AutoscalingV1.Scale {
        AutoscalingV1.Scale {
            $0.metadata.name = tree.metadata.name
            $0.metadata.namespace = tree.metadata.namespace
            $0.metadata.uid = tree.metadata.uid
            $0.metadata.resourceVersion = tree.metadata.resourceVersion
            $0.metadata.creationTimestamp = tree.metadata.creationTimestamp
            $0.spec.replicas = number(tree, "spec", "replicas")
            $0.status.replicas = number(tree, "status", "replicas")
            $0.status.selector = selector(tree)
        }
    }

    private static func number(_ tree: Message, _ part: String, _ field: String) -> Int {
        guard case .message(let message) = tree[part], case .int(let number) = message[field] else {
            return 0
        }
        return Int(number)
    }

    /// Converts the selector, a LabelSelector or a map of labels, to text.
    private static func selector(_ tree: Message) -> String {
        guard case .message(let spec) = tree["spec"] else { return "" }
        switch spec["selector"] {
        case .message(let message):
            return (try? LabelSelector(object: message))?.description ?? ""
        case .map(let map):
            return map.entries.compactMap { entry in
                guard case .string(let value) = entry.value else { return nil }
                return "\(entry.key)=\(value)"
            }.joined(separator: ",")
        default: return ""
        }
    }
}
