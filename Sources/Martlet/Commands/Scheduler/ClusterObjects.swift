import APIClient
import Backups
import APIErrors
import CommandSupport
import ControlPlane
import Glibc
import KubeClient
import Kubernetes
import Manifests
import Posix
import Scheduler
import Store
import StoreCore
import Transport
import Wire

/// The objects that scheduling depends on, from files or from an API server.
struct ClusterObjects {
    /// Writes all that is read of a cluster.
    static let dumpCommand = "kubectl get \(dumpResources) -A -o json"
    static let dumpResources = "nodes,ns,pods,deploy,rs,sts,hpa,svc,endpointslices,pdb,pv,pvc,sc,csinodes"

    /// The files or the server.
    let source: String
    var objects: [Message] = []
    /// With `keepsAll`, the JSON of the objects whose kind is not built in.
    private(set) var otherObjects: [[UInt8]] = []
    /// What is missing, and how that changes results.
    var gaps: [String] = []
    /// Whether a kind without objects may have been left out.
    private(set) var isDump = false

    /// - Parameters:
    ///   - paths: Dumps, directories and archives with dumps, snapshots or data directories. `-` is standard input.
    ///   - keepsAll: Whether the objects of all kinds are kept.
    init(from paths: [String], keepsAll: Bool = false) throws {
        source = InputFile.names(paths)
        var dump = ClusterDump(kinds: keepsAll ? nil : StoredCluster.kinds)
        var files = ObjectFiles(for: .dump)
        for path in paths {
            if Self.isDataDirectory(path) || SnapshotFile.isSnapshot(path) {
                if keepsAll { try addWholeStore(path) } else { try addStore(path) }
            } else {
                try Self.read(path, with: &files, into: &dump)
                isDump = true
            }
        }
        objects += dump.objects
        otherObjects += dump.otherObjects
        gaps += dump.gaps
        if let summary = files.skipped.summary { gaps.append("\(source): \(summary).") }
    }

    init(of config: Kubeconfig) async throws {
        source = config.authority
        let client: HTTPAPIClient = try HTTPAPIClient(ofCommandWith: config)
        let listing: ClusterListing
        do throws(APIError) {
            listing = try await ClusterListing(from: client) { Progress.show("Listing \($0): \($1)") }
        } catch {
            await client.shutdown()
            Progress.clear()
            let remedy: String = error.code == 403 ? "; use a kubeconfig that may list nodes and all pods" : ""
            throw CommandError("\(source): \(error.message)\(remedy)")
        }
        await client.shutdown()
        objects = listing.objects
        guard !listing.unreadable.isEmpty else { return }
        let effect: String = listing.unreadable.contains("poddisruptionbudgets") ? "evict protected pods" : "differ"
        gaps = [
            "You cannot list \(listing.unreadable.joined(separator: ", ")), so they count as empty and the plans may \(effect)."
        ]
    }

    /// Throws unless there are nodes and pods.
    func checkNotEmpty() throws {
        for type in [CoreV1.Node.messageType, CoreV1.Pod.messageType]
        where !objects.contains(where: { $0.type === type }) && (isDump || type === CoreV1.Node.messageType) {
            let remedy: String = isDump ? "; save them with: \(Self.dumpCommand)" : ""
            for gap in gaps { LogOutput.writeLine(gap) }
            throw CommandError("\(source) has no \(type.resource?.name ?? type.kind)\(remedy)")
        }
    }

    // MARK: Dumps

    private static func read(_ path: String, with files: inout ObjectFiles, into dump: inout ClusterDump) throws {
        defer { Progress.clear() }
        do {
            for file in try files.files(at: [path], entering: { directory, _ in !isDataDirectory(directory) }) {
                try files.forEachContent(of: file) { file, bytes in
                    Progress.show("Reading \(file.name)")
                    return try dump.add(bytes, of: file)
                }
            }
        } catch let problem as ManifestProblem {
            throw CommandError(
                "\(problem.origin.fileAndLine): \(problem.message); save the cluster with: \(dumpCommand)")
        } catch { throw CommandError("\(error)") }
    }

    // MARK: Snapshots

    /// Whether a directory is a member's, or its log.
    private static func isDataDirectory(_ path: String) -> Bool {
        [path, "\(path)/log"].contains(where: OfflineLog.isLogDirectory)
    }

    private mutating func addWholeStore(_ path: String) throws {
        let contents = try SnapshotFile.open(path).contents()
        let stored = try StoredObjects(contents, at: nil)
        var unreadable: [String] = []
        try contents.forEachEntry(in: .prefix(Array("/registry/".utf8)), at: nil) { key, value, _ in
            guard let object = stored.object(value, of: key) else { return unreadable.append(key.text) }
            if object.type.isCustom {
                otherObjects.append(ObjectCodec.encode(object, .json))
            } else {
                objects.append(object)
            }
        }
        if let first = unreadable.first {
            gaps.append("Encrypted or unknown objects are ignored (\(unreadable.count)), such as \(first).")
        }
    }

    private mutating func addStore(_ path: String) throws {
        let contents = try SnapshotFile.open(path).contents()
        for type in StoredCluster.kinds {
            guard let resource = type.resource else { continue }
            let group = type.group.isEmpty ? "core" : type.group
            let keys = KeyRange.prefix(Array("/registry/default/\(group)/\(resource.name)/".utf8))
            var damage: String?
            try contents.forEachEntry(in: keys, at: nil) { key, value, _ in
                do throws(ProtobufError) { objects.append(try ObjectCodec.message([UInt8](value), as: type)) } catch {
                    damage = damage ?? "\(path): \(key.text) cannot be read: \(error)"
                }
            }
            if let damage { throw CommandError(damage) }
        }
    }
}
