/// Managed fields of custom objects whose schema has changed since.
extension ManagedFields {
    /// Fits the fields to the schemas: who owned parts of a value that is atomic now, owns the value.
    ///
    /// A value that is no longer atomic keeps its owners, who own none of its parts, as in Kubernetes.
    ///
    /// - Parameter type: Returns the type of an apiVersion; nil if there is none.
    /// - Returns: Whether a field was replaced.
    public mutating func fit(to type: (String) -> MessageType?) -> Bool {
        var hasChanged = false
        for index in entries.indices {
            guard let structure = type(entries[index].manager.apiVersion)?.structure else { continue }
            let fields = entries[index].fields
            let fitted = fields.fitted(.fields(structure.root))
            guard fitted != fields else { continue }
            entries[index].fields = fitted
            hasChanged = true
        }
        return hasChanged
    }
}

extension FieldSet {
    fileprivate func fitted(_ members: MergeSchema.Members) -> FieldSet {
        // Kubernetes leaves everything below a scalar, and below an object that declares no fields.
        fitted { step in
            guard case .fields(let parent) = members, let node = parent.field(step.name) else {
                return members.schema(of: step.name)
            }
            let isOpen: Bool = node.kind == .object && !node.hasProperties && node.additionalProperties == nil
            let isScalar: Bool = node.kind != .object && node.kind != .array
            return isOpen || isScalar ? .free : members.schema(of: step.name)
        }
    }

    private func fitted(_ schema: (PathElement) -> MergeSchema) -> FieldSet {
        var fitted = FieldSet()
        for node in nodes {
            guard !node.children.isEmpty else {
                fitted.append(node.step, isMember: node.isMember)
                continue
            }
            switch schema(node.step) {
            case .whole: fitted.append(node.step, isMember: true)
            case .map(let members):
                fitted.append(node.step, isMember: node.isMember, node.children.fitted(members))
            case .list(_, let element):
                fitted.append(node.step, isMember: node.isMember, node.children.fitted { _ in element.schema })
            case .message, .set, .free: fitted.append(node.step, isMember: node.isMember, node.children)
            }
        }
        return fitted
    }
}
