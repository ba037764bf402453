import APIClient
import APIErrors
import ControlPlane
import Glibc
import KubeClient
import Kubernetes
import Posix
import Scheduler
import Store
import StoreCore
import Transport
import Wire

/// The objects that scheduling depends on, from files or from an API server.
struct ClusterObjects {
    /// Writes all that is read of a cluster.
    static let dumpCommand = "kubectl get nodes,namespaces,pods,services,pdb,pv,pvc,storageclasses,csinodes -A -o json"
    private static let fileBytesMax = 4 << 30
    /// Of directories. Also ends a cycle of symbolic links.
    private static let depthMax = 16
    private static let dumpSuffixes = [".json", ".yaml", ".yml"]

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
    ///   - paths: Dumps, directories with dumps, snapshots or data directories. `-` is standard input.
    ///   - keepsAll: Whether the objects of all kinds are kept.
    init(from paths: [String], keepsAll: Bool = false) throws {
        source = paths.map { $0 == "-" ? "standard input" : $0 }.joined(separator: ", ")
        var dump = ClusterDump(keepsAll: keepsAll)
        for path in paths {
            let isDirectory: Bool = Files.isDirectory(path)
            let files: [String] = isDirectory ? try Self.dumpFiles(in: path) : [path]
            if isDirectory ? files.isEmpty : Self.isBinary(path) {
                if keepsAll { try addWholeStore(path) } else { try addStore(path) }
            } else {
                for file in files { try Self.read(file, into: &dump) }
                isDump = true
            }
        }
        objects += dump.objects
        otherObjects += dump.otherObjects
        gaps += dump.unreadable.sorted { $0.key < $1.key }.map {
            "Objects of the kind \($0.key) are ignored (\($0.value)): this API version is not supported."
        }
        gaps += dump.kindsWithUnknownFields.sorted().map {
            "Unknown or duplicate fields of the kind \($0) are ignored."
        }
    }

    init(of config: Kubeconfig) async throws {
        source = config.authority
        let client: HTTPAPIClient
        do throws(TLSError) { client = try HTTPAPIClient(config, userAgent: "martlet/\(Martlet.version)") } catch {
            throw SettingError("--kubeconfig", "\(error)")
        }
        let listing: ClusterListing
        do throws(APIError) {
            listing = try await ClusterListing(from: client) { StatusLine.show("Listing \($0): \($1)") }
        } catch {
            await client.shutdown()
            StatusLine.clear()
            let remedy: String = error.code == 403 ? "; use a kubeconfig that may list nodes and all pods" : ""
            throw StoreCommandError(description: "\(source): \(error.message)\(remedy)")
        }
        await client.shutdown()
        objects = listing.objects
        guard !listing.unreadable.isEmpty else { return }
        let effect: String = listing.unreadable.contains("poddisruptionbudgets") ? "evict protected pods" : "differ"
        gaps = [
            "You may not list \(listing.unreadable.joined(separator: ", ")), so they count as empty and the plans may \(effect)."
        ]
    }

    /// Throws unless there are nodes and pods.
    func checkNotEmpty() throws {
        for type in [CoreV1.Node.messageType, CoreV1.Pod.messageType]
        where !objects.contains(where: { $0.type === type }) && (isDump || type === CoreV1.Node.messageType) {
            let remedy: String = isDump ? "; save them with: \(Self.dumpCommand)" : ""
            throw StoreCommandError(description: "\(source) has no \(type.resource?.name ?? type.kind)\(remedy)")
        }
    }

    // MARK: Dumps

    /// Returns none for a data directory.
    private static func dumpFiles(in directory: String, depth: Int = 0) throws -> [String] {
        guard !Files.isDirectory("\(directory)/log") || !Files.isDirectory("\(directory)/pki") else { return [] }
        var files: [String] = []
        for name in try Files.names(in: directory).sorted() where !name.hasPrefix(".") {
            let path = "\(directory)/\(name)"
            if Files.isDirectory(path) {
                guard depth < depthMax else {
                    throw StoreCommandError(description: "\(path) is nested too deeply: name it with --from")
                }
                files += try dumpFiles(in: path, depth: depth + 1)
            } else if dumpSuffixes.contains(where: name.hasSuffix) {
                files.append(path)
            }
        }
        return files
    }

    /// Whether a file begins like a snapshot: with zero bytes, but not as UTF-16 or gzip does.
    private static func isBinary(_ path: String) -> Bool {
        guard Files.isFile(path), let file = unsafe fopen(path, "re") else { return false }
        defer { unsafe fclose(file) }
        let head: [Int32] = (0..<256).map { _ in unsafe fgetc(file) }
        return head.contains(0) && ![0xff, 0xfe, 0x1f].contains(head[0])
    }

    private static func read(_ path: String, into dump: inout ClusterDump) throws {
        let name: String = path == "-" ? "standard input" : path
        if path != "-" { StatusLine.show("Reading \(name)") }
        defer { StatusLine.clear() }
        let bytes: [UInt8]
        do { bytes = try path == "-" ? standardInput() : Files.read(path, bytesMax: fileBytesMax) } catch {
            throw StoreCommandError(description: "\(error)")
        }
        guard !bytes.starts(with: [0x1f, 0x8b]) else {
            throw StoreCommandError(description: "\(name) is compressed: pipe the output of zcat to --from -")
        }
        do throws(DumpError) { try dump.add(bytes) } catch {
            throw StoreCommandError(
                description: "\(name):\(error.line): \(error.problem); save the cluster with: \(dumpCommand)")
        }
    }

    /// `/dev/stdin` cannot be opened if it is a socket, or another user's pipe.
    private static func standardInput() throws -> [UInt8] {
        var bytes: [UInt8] = []
        var chunk = [UInt8](repeating: 0, count: 65_536)
        while bytes.count < fileBytesMax {
            let count: Int = unsafe Glibc.read(STDIN_FILENO, &chunk, 65_536)
            if count == 0 { return bytes }
            guard count > 0 else { throw StoreCommandError(description: "standard input cannot be read") }
            bytes += chunk[..<count]
        }
        throw StoreCommandError(description: "standard input is larger than \(fileBytesMax >> 30) GiB")
    }

    // MARK: Snapshots

    private mutating func addWholeStore(_ path: String) throws {
        let contents = try OfflineLog.open(path).contents()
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
        let contents = try OfflineLog.open(path).contents()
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
            if let damage { throw StoreCommandError(description: damage) }
        }
    }
}

/// One line on a terminal that says what a command is doing.
enum StatusLine {
    static func show(_ text: String) {
        guard isatty(STDERR_FILENO) == 1 else { return }
        let bytes = Array("\r\u{1b}[K\(text.printable)".utf8)
        // Progress that cannot be shown is no failure.
        _ = unsafe write(STDERR_FILENO, bytes, bytes.count)
    }

    static func clear() { show("") }
}
