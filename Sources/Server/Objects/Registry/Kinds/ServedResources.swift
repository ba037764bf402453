import APIErrors
import Kubernetes
import StoreCore
import Synchronization
import Wire

/// The current catalog, synchronized with the CustomResourceDefinitions in the store.
package final class ServedResources: Sendable {
    let conversions: ConvertedObjects = ConvertedObjects()
    private let catalog: Mutex<ResourceCatalog>

    package init(_ optionalAPIs: OptionalAPIs = OptionalAPIs(), showsMetrics: Bool = true) {
        var first = ResourceCatalog()
        first.setOptionalAPIs(optionalAPIs)
        first.showsMetrics = showsMetrics
        catalog = Mutex(first)
    }

    package var current: ResourceCatalog { catalog.withLock { $0 } }

    /// Changes the catalog. Returns the result of `body`.
    package func change(_ body: (inout ResourceCatalog) -> Bool) -> Bool { catalog.withLock { body(&$0) } }

    static let definitionType = ApiextensionsV1.CustomResourceDefinition.messageType

    /// Loads the existing definitions.
    ///
    /// - Returns: The definitions that cannot be decrypted.
    /// - Complexity: About 50 us for a definition of 20 KB, whose schemas are not decoded.
    func load(
        _ storage: ObjectStorage, _ layout: KeyLayout, at revision: Revision
    ) throws -> [(key: [UInt8], revision: Revision)] {
        guard let resource = Self.definitionType.resource else { return [] }
        var encrypted: [(key: [UInt8], revision: Revision)] = []
        var next: KeyRange? = .prefix(layout.collection(Self.definitionType, resource, namespace: nil))
        while let range = next {
            var last: [UInt8] = []
            let hasMore = try storage.page(of: range, at: revision, limit: 256) { key, value, revision in
                last = key.array
                if EncryptedValue.isEncrypted(value) {
                    encrypted.append((last, revision))
                } else {
                    _ = setDefinition(value.array, name: layout.objectName(of: last).name)
                }
                return true
            }
            next = hasMore ? KeyRange(from: last + [0], to: range.end) : nil
        }
        return encrypted
    }

    /// Serves the kind of a definition that is not stored. Its status must have accepted names.
    package func serve(_ definition: ApiextensionsV1.CustomResourceDefinition) {
        var unstored: ApiextensionsV1.CustomResourceDefinition = definition
        unstored.metadata.uid = ""
        _ = setDefinition(ObjectCodec.bytes(unstored.tree), name: definition.metadata.name)
    }

    /// Updates a definition. Called on the store's thread in the order of the changes, so that the definition is
    /// present before the first object of its kind.
    ///
    /// - Parameter bytes: Nil if the definition was deleted.
    /// - Returns: The previous kind if it has changed, whose watches must end.
    func setDefinition(_ bytes: [UInt8]?, name: String) -> CustomKind? {
        // `widgets.example.com` defines `example.com/widgets`.
        let parts = name.split(separator: ".", maxSplits: 1)
        guard parts.count == 2 else { return nil }
        let collection = "\(parts[1])/\(parts[0])"
        let before = current.entry(collection: collection)
        // A definition that cannot be decoded is ignored. The hub reports it to operators.
        var entry = bytes.flatMap { try? CustomEntry($0, before: before, conversions: conversions) }
        // Earlier versions of the program accepted definitions whose name does not match their resource.
        if entry?.resourceName != String(parts[0]) { entry = nil }
        catalog.withLock { $0.set(entry, collection: collection) }
        guard let kind = before?.kind, kind !== entry?.kind else { return nil }
        return kind
    }
}
