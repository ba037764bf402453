import CEL
import Controllers
import Kubernetes
import Posix
import Registry
import Store

/// What the clusters of a run share: a store in a temporary directory, and the resources that they begin with.
final class ScratchStore {
    private var store: Store
    let resources: ServedResources
    private let directory: String
    private var clusterCount: Int = 0
    /// The responses to CustomResourceDefinitions, which are expensive to validate and often repeated.
    private(set) var definitionResponses: [[UInt8]: ScratchCluster.Response] = [:]
    private var definitionBytes: Int = 0

    private static let directoryPrefix: String = "martlet-validate-"
    /// The watch of a cluster stays until its store closes, and slows down every write.
    private static let clustersPerStore: Int = 128
    private static let definitionBytesMax: Int = 16 << 20

    /// - Throws: If the temporary directory cannot be written.
    init(features: Features) throws {
        Files.removeAbandonedDirectories(prefix: Self.directoryPrefix)
        directory = try Files.makeTemporaryDirectory(prefix: Self.directoryPrefix)
        resources = ServedResources(OptionalAPIs(features: features))
        store = try Self.open(in: directory)
        TimeZoneDatabase.use(TimeZones.find)
    }

    private static func open(in directory: String) throws -> Store {
        var options = StoreOptions()
        options.merge = Registry.merged
        options.disk = UnsyncedDisk()
        return try Store.open(directory: directory + "/log", options: options)
    }

    /// Removes the store. Must be called once.
    func close() throws {
        store.close()
        try Files.removeDirectory(directory)
    }

    /// Returns a store and an unused prefix of keys. Earlier clusters must not be used afterwards.
    func nextCluster() throws -> (store: Store, name: String) {
        clusterCount += 1
        if clusterCount.isMultiple(of: Self.clustersPerStore) {
            store.close()
            try Files.removeDirectory(directory + "/log")
            store = try Self.open(in: directory)
        }
        return (store, "unit-\(clusterCount)")
    }

    func remember(_ response: ScratchCluster.Response, toDefinition bytes: [UInt8]) {
        if definitionBytes + bytes.count > Self.definitionBytesMax {
            definitionResponses = [:]
            definitionBytes = 0
        }
        definitionResponses[bytes] = response
        definitionBytes += bytes.count
    }
}
