import Kubernetes
import Validation
import Wire

/// All served resources at one moment.
///
/// A request uses one catalog from start to end. Catalogs share their unchanged entries.
package struct ResourceCatalog: Sendable {
    /// CustomResourceDefinitions by the resource that they define: `example.com/widgets`.
    private var custom: [String: CustomEntry] = [:]
    /// The number of custom resources in each group.
    private var customGroups: [String: Int] = [:]
    /// The APIs that services of the cluster serve. They replace this server's own of the same version.
    package private(set) var remote = RemoteAPITable()
    /// Whether the API metrics.k8s.io is in discovery, if no service serves it.
    package var showsMetrics = true {
        didSet { if showsMetrics != oldValue { generation += 1 } }
    }
    /// What kubelets have said for the API metrics.k8s.io, whose objects are not in the store.
    package var usage = MeasuredUsage()
    /// The built-in parts of the API that are switched on.
    package private(set) var optionalAPIs = OptionalAPIs()
    /// The fields that are not stored, because their features are off.
    package private(set) var disabledFields = DisabledFields.standard
    /// Changes when the served resources change.
    package private(set) var generation = 0

    /// Returns the definition of a resource, or nil.
    func definition(group: String, version: String, resource: String) -> ResourceDefinition? {
        if let found = builtIn(resource, where: { $0.group == group && $0.version == version }) { return found }
        let apiVersion = group.isEmpty ? version : "\(group)/\(version)"
        // Built-in versions do not need a lookup of custom resources.
        guard !custom.isEmpty, !BuiltIn.apiVersions.contains(apiVersion) else { return nil }
        return custom["\(group)/\(resource)"]?.definitions.first { $0.type.version == version }
    }

    /// Returns the definition of a resource by its name, or by its kind if the name is empty; nil if there is none.
    package func definition(apiVersion: String, name: String, kind: String) -> ResourceDefinition? {
        if !name.isEmpty, let found = builtIn(name, where: { $0.apiVersion == apiVersion }) { return found }
        if name.isEmpty, let type = Schema.kind(apiVersion, kind), let resource = type.resource {
            return builtIn(resource.name) { $0.apiVersion == apiVersion }
        }
        guard !custom.isEmpty, !BuiltIn.apiVersions.contains(apiVersion) else { return nil }
        for entry in custom.values where !name.isEmpty || entry.kind.storage.kind == kind {
            let found = entry.definitions.first { definition in
                definition.type.apiVersion == apiVersion
                    && (name.isEmpty ? definition.type.kind == kind : definition.resource.name == name)
            }
            if let found { return found }
        }
        return nil
    }

    /// Returns the definition of a built-in resource, unless it is switched off.
    private func builtIn(_ name: String, where isMeant: (MessageType) -> Bool) -> ResourceDefinition? {
        guard let found = BuiltIn.byName[name]?.first(where: { isMeant($0.type) }) else { return nil }
        if let feature = found.feature, !optionalAPIs.features.has(feature) { return nil }
        return found
    }

    /// Returns the definition of a type's resource. A component of this process may have created the type from data
    /// that it read. It may also use the storage version when that is not served.
    package func definition(of type: MessageType) -> ResourceDefinition? {
        guard let resource = type.resource else { return nil }
        if let served = definition(group: type.group, version: type.version, resource: resource.name) {
            return served
        }
        let storage = custom["\(type.group)/\(resource.name)"]?.storage
        return storage?.type.version == type.version ? storage : nil
    }

    /// Returns the definition of the resource that serves a kind, or nil.
    ///
    /// - Complexity: O(custom resources).
    func definition(apiVersion: String, kind: String) -> ResourceDefinition? {
        if let type = Schema.kind(apiVersion, kind), let resource = type.resource {
            return definition(group: type.group, version: type.version, resource: resource.name)
        }
        return custom.values.lazy.flatMap(\.definitions).first {
            $0.type.apiVersion == apiVersion && $0.type.kind == kind
        }
    }

    /// Whether any resource of a group is served.
    func serves(group: String) -> Bool { BuiltIn.groups.contains(group) || customGroups[group] != nil }

    /// Returns the kind of a collection in the store: `example.com/widgets`.
    func kind(collection: String) -> CustomKind? { custom[collection]?.kind }

    /// The types in discovery.
    package var types: [MessageType] {
        optionalAPIs.resourceTypes.filter { showsMetrics || $0.group != MetricsV1beta1.PodMetrics.messageType.group }
            + custom.values.filter(\.isEstablished).flatMap(\.definitions).map(\.type)
            .filter { !BuiltIn.apiVersions.contains($0.apiVersion) }
    }

    /// The types in discovery that this server serves itself.
    package var ownTypes: [MessageType] {
        remote.isEmpty ? types : types.filter { remote[apiVersion: $0.apiVersion] == nil }
    }

    /// The types in which the objects of served types are stored, where these are others.
    package var storageTypes: [MessageType: MessageType] {
        var storage: [MessageType: MessageType] = [:]
        for type in types {
            let stored =
                type.isCustom
                ? custom["\(type.group)/\(type.resource?.name ?? "")"]?.storage?.type : Conversion(of: type)?.stored
            if let stored, stored !== type { storage[type] = stored }
        }
        return storage
    }

    // MARK: Changes

    /// Switches built-in parts of the API on and off.
    package mutating func setOptionalAPIs(_ optionalAPIs: OptionalAPIs) {
        guard optionalAPIs != self.optionalAPIs else { return }
        self.optionalAPIs = optionalAPIs
        disabledFields = DisabledFields(optionalAPIs.features)
        generation += 1
    }

    func entry(collection: String) -> CustomEntry? { custom[collection] }

    /// Replaces the remote API of an APIService; nil removes it. Returns whether anything has changed.
    mutating func setRemote(_ api: RemoteAPI?, name: String) -> Bool {
        guard remote.set(api, name: name) else { return false }
        generation += 1
        return true
    }

    /// Records the contents of a remote API. Returns whether they have changed.
    package mutating func setContents(_ contents: RemoteContents, of name: String) -> Bool {
        guard remote.set(contents, of: name) else { return false }
        generation += 1
        return true
    }

    /// Replaces the entry of a definition; nil removes it.
    ///
    /// A definition of a built-in resource is ignored, since the objects of both would be in one collection.
    mutating func set(_ entry: CustomEntry?, collection: String) {
        guard !BuiltIn.collections.contains(collection) else { return }
        let before = custom[collection]
        custom[collection] = entry
        guard
            before?.definitions.first !== entry?.definitions.first
                || before?.isEstablished != entry?.isEstablished
        else { return }
        generation += 1
        let group = String(collection.prefix { $0 != "/" })
        let change =
            (entry?.definitions.isEmpty == false ? 1 : 0)
            - (before?.definitions.isEmpty == false ? 1 : 0)
        let count = customGroups[group, default: 0] + change
        customGroups[group] = count == 0 ? nil : count
    }

    /// The resources that are served independently of the store.
    private enum BuiltIn {
        private static let all = Schema.resourceTypes.compactMap { type in
            type.resource.map { ResourceDefinition(type, $0) }
        }
        /// Few names are in several groups or versions.
        static let byName = Dictionary(grouping: all, by: \.resource.name)
        static let groups = Set(all.map(\.type.group))
        static let apiVersions = Set(all.map(\.type.apiVersion))
        static let collections = Set(all.map { "\($0.type.group)/\($0.resource.name)" })
    }
}
