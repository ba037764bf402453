import Authentication
import Authorization
import Wire

/// What a webhook is asked: the `spec` of a SubjectAccessReview.
struct AccessQuestion {
    private let asked: Attributes

    init(_ asked: Attributes) { self.asked = asked }

    /// The body of the request.
    ///
    /// - Parameter version: Of authorization.k8s.io.
    func body(version: String) -> [UInt8] {
        // Only the first version calls them `group`.
        var user: [(key: String, value: Value)] = [
            ("user", .string(asked.user.name)), (version == "v1beta1" ? "group" : "groups", list(asked.user.groups)),
            ("extra", extra), ("uid", .string(asked.user.uid)),
        ]
        user.insert(
            asked.isResourceRequest ? ("resourceAttributes", resource) : ("nonResourceAttributes", path), at: 0)
        let review = map([
            ("kind", .string("SubjectAccessReview")), ("apiVersion", .string("authorization.k8s.io/\(version)")),
            ("metadata", .map(ValueMap())), ("spec", map(user).withoutEmpty),
            ("status", map([("allowed", .bool(false))])),
        ])
        var writer = ByteWriter()
        JSONWriter.write(review, into: &writer)
        return writer.array()
    }

    /// The value of `request` in conditions, with all texts.
    var input: ValueMap {
        var fields: [(key: String, value: Value)] = [
            ("user", .string(asked.user.name)), ("groups", list(asked.user.groups)), ("extra", extra),
            ("uid", .string(asked.user.uid)),
        ]
        fields.append(asked.isResourceRequest ? ("resourceAttributes", resource) : ("nonResourceAttributes", path))
        return ValueMap(fields)
    }

    private var resource: Value {
        var fields: [(key: String, value: Value)] = [
            ("namespace", .string(asked.namespace)), ("verb", .string(asked.verb)), ("group", .string(asked.apiGroup)),
            ("version", .string(asked.apiVersion)), ("resource", .string(asked.resource)),
            ("subresource", .string(asked.subresource)), ("name", .string(asked.name)),
        ]
        if !fieldRequirements.isEmpty { fields.append(("fieldSelector", requirements(fieldRequirements))) }
        if !labelRequirements.isEmpty { fields.append(("labelSelector", requirements(labelRequirements))) }
        return map(fields)
    }

    private var path: Value { map([("path", .string(asked.path)), ("verb", .string(asked.verb))]) }

    private var extra: Value { map(asked.user.extra.sorted { $0.key < $1.key }.map { ($0.key, list($0.value)) }) }

    // MARK: Selectors

    private typealias Requirement = (key: String, operator: String, values: [String])

    private var fieldRequirements: [Requirement] {
        var requirements = asked.fieldRequirements
        if requirements.isEmpty, !asked.fieldSelector.isEmpty {
            // An invalid one is refused later. Without it, the question is about more objects.
            do throws(SelectorError) {
                requirements = try FieldSelector(parsing: asked.fieldSelector).requirements
            } catch { return [] }
        }
        return requirements.map { ($0.field, $0.isNegated ? "NotIn" : "In", [$0.value]) }
    }

    private var labelRequirements: [Requirement] {
        guard !asked.labelSelector.isEmpty else { return [] }
        do throws(SelectorError) {
            return try LabelSelector(parsing: asked.labelSelector).requirements.compactMap { requirement in
                switch requirement.operator {
                case .equals, .doubleEquals, .isIn: (requirement.key, "In", requirement.values)
                case .notEquals, .isNotIn: (requirement.key, "NotIn", requirement.values)
                case .exists: (requirement.key, "Exists", [])
                case .doesNotExist: (requirement.key, "DoesNotExist", [])
                case .greaterThan, .lessThan: nil
                }
            }
        } catch { return [] }
    }

    private func requirements(_ requirements: [Requirement]) -> Value {
        let list = requirements.map { requirement in
            var fields: [(key: String, value: Value)] = [
                ("key", .string(requirement.key)), ("operator", .string(requirement.operator)),
            ]
            if !requirement.values.isEmpty { fields.append(("values", self.list(requirement.values))) }
            return map(fields)
        }
        return map([("requirements", .list(list))])
    }

    private func list(_ texts: [String]) -> Value { .list(texts.map(Value.string)) }
    private func map(_ fields: [(key: String, value: Value)]) -> Value { .map(ValueMap(fields)) }
}

extension Value {
    /// The map without empty texts, lists and maps, as Go writes it.
    fileprivate var withoutEmpty: Value {
        guard case .map(let map) = self else { return self }
        return .map(
            ValueMap(
                map.entries.compactMap { entry in
                    let value = entry.value.withoutEmpty
                    switch value {
                    case .string(""), .list([]): return nil
                    case .map(let inner) where inner.isEmpty: return nil
                    default: return (entry.key, value)
                    }
                }))
    }
}
