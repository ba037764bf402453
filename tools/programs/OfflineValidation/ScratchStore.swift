import CEL
import Controllers
import Kubernetes
import Posix
import Registry
import Store

/// What the clusters of a run share: a store in a temporary directory, and the resources that they begin with.
final class ScratchStore {
    let store: Store
    let resources: ServedResources
    private let directory: String
    private var clusterCount: Int = 0
    /// The responses to CustomResourceDefinitions, which are expensive to validate and often repeated.
    private(set) var definitionResponses: [[UInt8]: ScratchCluster.Response] = [:]
    private var definitionBytes: Int = 0

    private static let directoryPrefix: String = "martlet-validate-"
    private static let definitionBytesMax: Int = 16 << 20

    /// - Throws: If the temporary directory cannot be written.
    init(features: Features) throws {
        Files.removeAbandonedDirectories(prefix: Self.directoryPrefix)
        directory = try Files.makeTemporaryDirectory(prefix: Self.directoryPrefix)
        resources = ServedResources(OptionalAPIs(features: features))
        var options = StoreOptions()
        options.merge = Registry.merged
        options.disk = UnsyncedDisk()
        store = try Store.open(directory: directory + "/log", options: options)
        TimeZoneDatabase.use(TimeZones.find)
    }

    /// Removes the store. Must be called once.
    func close() throws {
        store.close()
        try Files.removeDirectory(directory)
    }

    /// Returns a prefix of keys that no other cluster has.
    func newClusterName() -> String {
        clusterCount += 1
        return "unit-\(clusterCount)"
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
