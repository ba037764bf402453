import Manifests
import Wire

/// Compares two versions of an object field by field. No value of a Secret leaves it.
struct ObjectComparison {
    /// A field of the object.
    private struct Place {
        var path: String = ""
        var shape: FieldShape
        var isHidden: Bool = false
        /// Whether the order of merged lists has an effect: it decides about variables, and restarts pods.
        var keepsOrder: Bool = false
        /// A custom resource can store a null, which removes a default in the values of a chart.
        var keepsNull: Bool = false

        func member(_ key: String) -> Place {
            var place: Place = self
            let isPlain: Bool = !key.isEmpty && key.allSatisfy { $0.isLetter || $0.isNumber || "-_".contains($0) }
            // Without its space, `{key:value}` is one key.
            let key: String = isHidden && key.contains { ":= ".contains($0) } ? "(hidden)" : key
            place.path += isPlain ? (path.isEmpty ? key : ".\(key)") : "[\(ObjectComparison.json(.string(key)))]"
            place.shape = shape.member(key)
            if case .message = place.shape { place.keepsNull = false }
            if path.isEmpty, key == "stringData" { place.isHidden = true }
            if case .message = shape, ["template", "initContainers", "env", "webhooks"].contains(key) {
                place.keepsOrder = true
            }
            return place
        }

        func item(_ label: String) -> Place {
            var place: Place = self
            place.path += "[\(label)]"
            place.shape = shape.item
            return place
        }
    }

    private(set) var changes: [FieldChange] = []

    /// The fields of a Secret that are shown. An annotation can have a copy of its data.
    private static let publicKeys: Set<String> = ["apiVersion", "kind", "type", "immutable"]
    private static let publicMetadataKeys: Set<String> = ["name", "namespace", "labels"]

    init(from old: ObjectVersion, to new: ObjectVersion) {
        let root = Place(shape: FieldShape(ofObject: new.type), keepsNull: ObjectIdentity(new.written).isCustom)
        if let before = old.defaulted, let after = new.defaulted {
            compare(before, after, at: root)
        } else {
            compare(old.written, new.written, at: root)
        }
    }

    /// Has the fields of a new object as they are written, without its kind and its name.
    init(adding new: ObjectVersion) {
        compare(ValueMap(), new.written, at: Place(shape: .unknown, keepsNull: ObjectIdentity(new.written).isCustom))
        changes.removeAll { ["apiVersion", "kind", "metadata.name", "metadata.namespace"].contains($0.path) }
    }

    private mutating func compare(_ before: Value?, _ after: Value?, at place: Place) {
        let dropsNull: Bool = !place.keepsNull || place.shape.dropsNull
        let old: Value? = before == .null && dropsNull ? nil : before
        let new: Value? = after == .null && dropsNull ? nil : after
        guard old != new else { return }
        switch (old, new) {
        case (.map(let old)?, .map(let new)?): compare(old, new, at: place)
        case (nil, .map(let new)?) where !new.isEmpty: compare(ValueMap(), new, at: place)
        case (.map(let old)?, nil) where !old.isEmpty: compare(old, ValueMap(), at: place)
        case (.list(let old)?, .list(let new)?) where !place.isHidden: compare(old, new, at: place)
        case (let old?, let new?) where place.shape.areEqualQuantities(old, new): break
        default: add(old, new, at: place)
        }
    }

    private mutating func compare(_ old: ValueMap, _ new: ValueMap, at place: Place) {
        let isSecret: Bool = [old, new].contains(where: SecretValues.isSecret)
        for key in Set((old.entries + new.entries).map(\.key)).sorted() {
            var member: Place = place.member(key)
            if isSecret, key == "metadata" {
                compareMetadata(ofSecret: old.map(key), new.map(key), at: member)
            } else {
                if isSecret, !Self.publicKeys.contains(key) { member.isHidden = true }
                if key == "patch", [old, new].contains(where: SecretValues.isPatch) { member.isHidden = true }
                compare(old[key], new[key], at: member)
            }
        }
    }

    private mutating func compareMetadata(ofSecret old: ValueMap, _ new: ValueMap, at place: Place) {
        for key in Set((old.entries + new.entries).map(\.key)).sorted() {
            var member: Place = place.member(key)
            if !Self.publicMetadataKeys.contains(key) { member.isHidden = true }
            compare(old[key], new[key], at: member)
        }
    }

    private mutating func compare(_ old: [Value], _ new: [Value], at place: Place) {
        if place.shape.isSet, Set(old) == Set(new), !place.keepsOrder { return }
        let keys: [String] = place.shape.mergeKeys
        guard let oldLabels = Self.labels(of: old, by: keys), let newLabels = Self.labels(of: new, by: keys) else {
            return compareInOrder(old, new, at: place)
        }
        let before: [String: Value] = Dictionary(uniqueKeysWithValues: zip(oldLabels, old))
        let after: [String: Value] = Dictionary(uniqueKeysWithValues: zip(newLabels, new))
        for (label, item) in zip(oldLabels, old) where after[label] == nil { add(item, nil, at: place.item(label)) }
        for (label, item) in zip(newLabels, new) {
            if let earlier = before[label] {
                compare(earlier, item, at: place.item(label))
            } else {
                add(nil, item, at: place.item(label))
            }
        }
        let oldOrder: [Value] = oldLabels.filter { after[$0] != nil }.map(Value.string)
        let newOrder: [Value] = newLabels.filter { before[$0] != nil }.map(Value.string)
        guard place.keepsOrder, oldOrder != newOrder else { return }
        changes.append(
            FieldChange(kind: .reordered, path: place.path, old: .list(oldOrder), new: .list(newOrder), isHidden: false)
        )
    }

    /// An item that takes the place of a removed one counts as its new version.
    private mutating func compareInOrder(_ old: [Value], _ new: [Value], at place: Place) {
        for step in Alignment(old, new).steps {
            switch step {
            case .kept: break
            case .replaced(let before, let after): compare(old[before], new[after], at: place.item("\(after)"))
            case .removed(let index): add(old[index], nil, at: place.item("\(index)"))
            case .inserted(let index): add(nil, new[index], at: place.item("\(index)"))
            }
        }
    }

    private mutating func add(_ old: Value?, _ new: Value?, at place: Place) {
        let kind: FieldChange.Kind = old == nil ? .added : new == nil ? .removed : .changed
        let isHidden: Bool = place.isHidden || [old, new].contains { $0.map(SecretValues.areIn) == true }
        changes.append(
            FieldChange(
                kind: kind, path: place.path, old: isHidden ? nil : old, new: isHidden ? nil : new, isHidden: isHidden))
    }

    /// Returns labels such as `name=web`, or nil if the keys do not tell the items apart.
    private static func labels(of items: [Value], by keys: [String]) -> [String]? {
        let labels: [String] = items.compactMap { item in
            guard case .map(let map) = item else { return nil }
            return keys.compactMap { key in
                map[key].map { if case .string(let text) = $0 { "\(key)=\(text)" } else { "\(key)=\(json($0))" } }
            }.joined(separator: ",")
        }
        return !keys.isEmpty && Set(labels).count == items.count ? labels : nil
    }

    private static func json(_ value: Value) -> String { String(decoding: value.json, as: UTF8.self) }
}
