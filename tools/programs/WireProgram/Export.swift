import APIClient
import APIErrors
import ArgumentParser
import GRPC
import KubeClient
import Wire

struct Export: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Write the objects of a cluster to a file for `submit`, all at one revision.",
        discussion: """
            The output has no status, no metadata that the server sets, and no objects with owner references, since \
            their owners create them again. `submit --apply` creates the objects in another cluster.
            """)

    @Argument(help: "Resources such as v1/configmaps or apps/v1/deployments. Default: all that can be created.")
    var resources: [String] = []
    @OptionGroup var cluster: KubeconfigOptions
    @Option(name: .shortAndLong, help: "Namespace to read. Default: all namespaces.")
    var namespace = ""
    @Option(name: [.customShort("l"), .long], help: "Label selector.")
    var selector = ""
    @OptionGroup var output: Output
    @Flag(exclusivity: .exclusive, help: "Output format.")
    var format = Decode.Format.yaml

    func run() async throws {
        try await reporting {
            let kubeconfig = try await cluster.loaded()
            let wanted = try resources.isEmpty ? await everything(kubeconfig) : resources.map(ExportedResource.init)
            var writer = ByteWriter()
            var count = 0
            for object in try await read(wanted, kubeconfig) {
                if format == .yaml, count > 0 { writer.append("---\n") }
                let json = Value.map(object).json
                switch format {
                case .yaml: try json.withRawSpan { (span) throws(JSONError) in try writer.append(yaml: span) }
                case .json:
                    writer.append(json)
                    writer.append("\n")
                }
                count += 1
            }
            try Files.write(writer.array(), to: output.path)
        }
    }

    /// What every cluster makes anew for its own nodes and services.
    private static let madeByClusters = ["endpoints", "events", "ipaddresses", "leases", "nodes"]

    /// The built-in resources that clients create and keep, and those of the cluster's definitions.
    private func everything(_ kubeconfig: Kubeconfig) async throws -> [ExportedResource] {
        let served = try await served(kubeconfig)
        var wanted: [ExportedResource] = []
        for type in Schema.resourceTypes {
            guard let resource = type.resource, Set(["create", "list", "delete"]).isSubset(of: resource.verbs),
                !Self.madeByClusters.contains(resource.name), namespace.isEmpty || resource.isNamespaced,
                let priority = served.priority(of: type.apiVersion, resource.name)
            else { continue }
            // Of a resource with several versions, the one that the server prefers.
            let one = ExportedResource(apiVersion: type.apiVersion, name: resource.name)
            if let index = wanted.firstIndex(where: { $0.name == one.name && $0.group == one.group }) {
                let known = served.priority(of: wanted[index].apiVersion, one.name)
                if known.map({ priority < $0 }) ?? true { wanted[index] = one }
            } else {
                wanted.append(one)
            }
        }
        let definitions = ExportedResource(apiVersion: "apiextensions.k8s.io/v1", name: "customresourcedefinitions")
        for definition in try await read([definitions], kubeconfig, inAllNamespaces: true) {
            guard let resource = ExportedResource(definition: definition, isNamespaced: namespace.isEmpty ? nil : true)
            else { continue }
            wanted.append(resource)
        }
        return wanted
    }

    private func served(_ kubeconfig: Kubeconfig) async throws -> ServedResources {
        let client: HTTPAPIClient
        do { client = try HTTPAPIClient(kubeconfig, userAgent: "martlet-wire") } catch {
            throw Failure(.usage, "--kubeconfig: \(error)")
        }
        let result: Result<ServedResources, any Error>
        do throws(APIError) {
            result = .success(try await ServedResources(client, known: Set(Schema.resourceTypes.map(\.apiVersion))))
        } catch { result = .failure(Failure(.unavailable, "\(kubeconfig.host):\(kubeconfig.port): \(error.message)")) }
        await client.shutdown()
        return try result.get()
    }

    private func read(
        _ wanted: [ExportedResource], _ kubeconfig: Kubeconfig, inAllNamespaces: Bool = false
    ) async throws -> [ValueMap] {
        let call = try await GRPCClientCall.begin("Read", kubeconfig: kubeconfig)
        var request = FieldWriter()
        for resource in wanted {
            request.addMessage(1) { selection in
                selection.addMessage(1) { target in
                    target.add(1, resource.apiVersion)
                    target.add(2, resource.name)
                    if !inAllNamespaces { target.add(3, namespace) }
                }
                if !inAllNamespaces { selection.add(3, selector) }
            }
        }
        request.add(2, UInt64(2))  // JSON
        request.add(3, UInt64(3))  // whole objects
        let found = ExportedObjects()
        let result: Result<Void, GRPCStatus>
        do throws(GRPCStatus) {
            try await call.send(request.bytes)
            await call.finish()
            result = .success(try await call.forEachMessage { await found.add($0) })
        } catch { result = .failure(error) }
        await call.shutdown()
        do { try result.get() } catch { throw Failure(.unavailable, "\(error.message) (\(error.code))") }
        return try await found.all()
    }
}

/// A resource and its version.
private struct ExportedResource {
    let apiVersion: String
    let name: String

    var group: Substring { apiVersion.contains("/") ? apiVersion.prefix { $0 != "/" } : "" }

    init(apiVersion: String, name: String) { (self.apiVersion, self.name) = (apiVersion, name) }

    /// Reads `apps/v1/deployments`.
    init(_ text: String) throws {
        guard let slash = text.lastIndex(of: "/"), slash != text.startIndex, text[slash...].count > 1 else {
            throw Failure(.usage, "\(text): write a version and a resource, such as apps/v1/deployments")
        }
        self.init(apiVersion: String(text[..<slash]), name: String(text[text.index(after: slash)...]))
    }

    /// The resource of a definition: in the version in which its objects are stored, or in another one if that is not
    /// served.
    ///
    /// - Parameter isNamespaced: Nil for resources of both scopes.
    init?(definition: ValueMap, isNamespaced: Bool?) {
        guard case .map(let spec)? = definition["spec"], case .string(let group)? = spec["group"],
            case .map(let names)? = spec["names"], case .string(let plural)? = names["plural"],
            case .list(let versions)? = spec["versions"],
            isNamespaced == nil || isNamespaced == (spec["scope"] == .string("Namespaced"))
        else { return nil }
        let served = versions.compactMap { version -> (name: String, isStored: Bool)? in
            guard case .map(let version) = version, version["served"] == .bool(true),
                case .string(let name)? = version["name"]
            else { return nil }
            return (name, version["storage"] == .bool(true))
        }
        guard let version = served.first(where: \.isStored) ?? served.first else { return nil }
        self.init(apiVersion: "\(group)/\(version.name)", name: plural)
    }
}

/// Objects from the server that have no owners, without what it sets itself.
private actor ExportedObjects {
    private var objects: [ValueMap] = []
    private var failure: (any Error)?

    func add(_ message: [UInt8]) {
        do { objects += try Self.objects(in: message) } catch { failure = failure ?? error }
    }

    func all() throws -> [ValueMap] {
        if let failure { throw Failure(.data, "the response cannot be read: \(failure)") }
        return objects
    }

    private static let serverFields = [
        "uid", "resourceVersion", "creationTimestamp", "generation", "managedFields", "selfLink",
    ]

    private static func objects(in message: [UInt8]) throws -> [ValueMap] {
        var (reader, objects) = (FieldReader(message), [ValueMap]())
        while let field = try reader.next() {
            guard field.number == 1 else { continue }
            var element = try reader.message(field)
            while let field = try element.next() {
                guard field.number == 6, case .map(var object) = try Value(json: element.array(field)) else { continue }
                object["status"] = nil
                if case .map(var metadata)? = object["metadata"] {
                    if metadata["ownerReferences"] != nil { continue }
                    for name in serverFields { metadata[name] = nil }
                    object["metadata"] = .map(metadata)
                }
                objects.append(object)
            }
        }
        return objects
    }
}
