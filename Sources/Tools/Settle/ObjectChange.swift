import APIClient
import APIErrors
import Kubernetes
import Wire

/// The creation of an object, or the difference between two of its versions.
struct ObjectChange {
    let isCreation: Bool
    private(set) var fields: [TreeDifference.Node] = []
    /// Those that own a changed field afterwards, or whose entry has a new time. They need not be the authors.
    private(set) var managers: Set<String> = []
    /// Whether only ignored fields differ.
    private(set) var isIgnored: Bool = false

    init(from old: Message?, to new: Message, ignoring ignores: (String) -> Bool) throws(APIError) {
        isCreation = old == nil
        guard let old else {
            managers = Set(new.objectMeta.managedFields.map(\.manager))
            return
        }
        let before: (content: Value, entries: [Value]) = try Self.parts(of: old)
        let after: (content: Value, entries: [Value]) = try Self.parts(of: new)
        let difference = TreeDifference(from: before.content, to: after.content, managedFields: after.entries)
        fields = difference.nodes.filter { !ignores($0.path) }
        if difference.nodes.isEmpty, before.entries != after.entries {
            let path: String = ".metadata.managedFields"
            let values: [String] = [before.entries, after.entries].map { Value.list($0).jsonText }
            fields = [TreeDifference.Node(path: path, values: values, isOrder: false, owners: [])]
            isIgnored = ignores(path)
        } else {
            isIgnored = fields.isEmpty && !difference.nodes.isEmpty
        }
        let stamps: Set<[String?]> = Set(before.entries.map(Self.stamp))
        let renewed: [Value] = after.entries.filter { $0.text("time") != nil && !stamps.contains(Self.stamp($0)) }
        managers = Set(fields.flatMap(\.owners) + renewed.compactMap { $0.text("manager") })
    }

    private static func stamp(_ entry: Value) -> [String?] { [entry.text("manager"), entry.text("time")] }

    /// Works on JSON, because a client does not know the schemas of custom kinds.
    private static func parts(of object: Message) throws(APIError) -> (content: Value, entries: [Value]) {
        var root: ValueMap
        do { root = try Value(json: Value.message(object).json).asMap ?? ValueMap() } catch {
            throw .failure("\(object.objectMeta.name) cannot be compared: \(error)")
        }
        var metadata: ValueMap = root["metadata"]?.asMap ?? ValueMap()
        let entries: [Value] = metadata["managedFields"]?.asList ?? []
        for key in ["resourceVersion", "generation", "managedFields"] { metadata[key] = nil }
        root["metadata"] = .map(metadata)
        return (.map(root), entries)
    }
}
