import APIClient
import APIErrors
import CommandSupport
import GRPC
import KubeClient
import Manifests
import Posix
import Wire

extension Cluster {
    private static let bulkRetriesMax: Int = 10
    /// The server's limit for one bulk read.
    private static let bulkResourcesMax: Int = 1000

    /// Returns the objects of resources. The bulk service reads them all at one revision, REST each resource at its own.
    ///
    /// - Parameter namespace: Empty for all namespaces. Does not apply to cluster-scoped resources.
    func read(_ resources: [APIResource], namespace: String = "", selector: String = "") async throws -> [ValueMap] {
        guard !resources.isEmpty else { return [] }
        let progress = ProgressBar(total: resources.count, unit: "resources")
        defer { progress.clear() }
        guard hasBulkService, resources.count <= Self.bulkResourcesMax else {
            return try await readInPages(resources, namespace, selector, progress)
        }
        for _ in 0..<Self.bulkRetriesMax {
            do { return try await readInBulk(resources, namespace, selector, progress) } catch let error as APIError {
                guard [429, 503].contains(error.code) else { throw error }
            }
            try await Task.sleep(for: .seconds(1))
        }
        return try await readInBulk(resources, namespace, selector, progress)
    }

    private func readInPages(
        _ resources: [APIResource], _ namespace: String, _ selector: String, _ progress: ProgressBar
    ) async throws -> [ValueMap] {
        var objects: [ValueMap] = []
        for resource in resources {
            objects += try await list(resource, namespace: namespace, selector: selector) { [count = objects.count] in
                progress.advance(by: 0, detail: ", \(count + $0) objects")
            }
            progress.advance(by: 1, detail: ", \(objects.count) objects")
        }
        return objects
    }

    /// - Parameter progress: Called after each page, with the number of objects so far.
    func list(_ resource: APIResource, namespace: String, selector: String, progress: (Int) -> Void = { _ in })
        async throws -> [ValueMap]
    {
        let pager = client.jsonPager(at: resource.path(namespace: namespace), Selection(labels: selector))
        return try await pager.all(progress: progress).compactMap { item in
            guard var object = readable(item, of: resource.kind) else { return nil }
            object["apiVersion"] = .string(resource.apiVersion)
            object["kind"] = .string(resource.kind)
            return object
        }
    }

    /// Returns the outcome of reading the object of each manifest, in their order.
    ///
    /// - Parameter manifests: Each has its name, and its namespace if it needs one.
    func current(_ manifests: [Manifest]) async throws -> [WriteOutcome] {
        var outcomes: [WriteOutcome] = manifests.indices.map { WriteOutcome(id: $0, code: 404) }
        let reads: [Write] = manifests.indices.map { Write(id: $0, manifest: manifests[$0], action: .read) }
        let served = try await served(reads) { for outcome in $0 { outcomes[outcome.id] = outcome } }
        let parts = stride(from: 0, to: served.count, by: Self.bulkResourcesMax).map {
            Array(served[$0...].prefix(Self.bulkResourcesMax))
        }
        let found: [[WriteOutcome]?] = try await Self.concurrently(parts) { try await currentInBulk($0) }
        for outcome in found.flatMap({ $0 ?? [] }) { outcomes[outcome.id] = outcome }
        let rest: [Write] = zip(parts, found).flatMap { $1 == nil ? $0.map(\.write) : [] }
        try await request(rest, WriteSettings(namespace: "", action: .read, returnsObjects: true)) {
            for outcome in $0 { outcomes[outcome.id] = outcome }
        }
        return outcomes
    }

    /// Returns the objects that exist, or nil if each needs its own request. One forbidden object fails a whole call.
    private func currentInBulk(_ reads: [(write: Write, resource: APIResource)]) async throws -> [WriteOutcome]? {
        guard hasBulkService else { return nil }
        let targets = reads.map { ($0.resource, $0.write.manifest.identity.namespace, $0.write.manifest.identity.name) }
        var outcomes: [WriteOutcome] = []
        do {
            try await readInBulk(BulkMessages.readRequest(targets, selector: "")) { selection, json in
                guard reads.indices.contains(selection) else { throw unreadable("a bulk read") }
                var outcome = WriteOutcome(id: reads[selection].write.id, code: 200)
                try outcome.add(object: json)
                outcomes.append(outcome)
            }
        } catch is APIError { return nil }
        return outcomes
    }

    private func readable(_ json: [UInt8], of kind: String) -> ValueMap? {
        var reason: String = "it is no JSON object"
        do throws(JSONError) { if case .map(let object) = try Value(json: json) { return object } } catch {
            reason = error.description
        }
        let name: String = JSONParts.name(ofObject: json[...])
        client.transport.warn("\(kind) \(name) is left out, because it cannot be read: \(reason)")
        return nil
    }

    private func readInBulk(
        _ resources: [APIResource], _ namespace: String, _ selector: String, _ progress: ProgressBar
    ) async throws -> [ValueMap] {
        var objects: [ValueMap] = []
        var current: Int = 0
        let request: [UInt8] = BulkMessages.readRequest(resources.map { ($0, namespace, "") }, selector: selector)
        try await readInBulk(request) { selection, json in
            if let object = readable(json, of: "object") { objects.append(object) }
            guard selection > current || objects.count.isMultiple(of: 500) else { return }
            progress.advance(by: selection - current, detail: ", \(objects.count) objects")
            current = selection
        }
        return objects
    }

    private func readInBulk(_ request: [UInt8], receive: (_ selection: Int, _ json: [UInt8]) throws -> Void)
        async throws
    {
        let call = try await GRPCClientCall.begin("Read", kubeconfig: kubeconfig)
        do {
            await call.finish(with: request)
            while let message = try await call.nextMessage() {
                for (selection, json) in try BulkMessages.objects(message) { try receive(selection, json) }
            }
        } catch {
            await call.shutdown()
            guard let status = error as? GRPCStatus else {
                throw error is CommandError ? error : unreadable("a bulk read")
            }
            let code: Int = [.permissionDenied: 403, .resourceExhausted: 429, .unavailable: 503][status.code] ?? 500
            throw APIError(code: code, reason: .unknown, message: status.message)
        }
        await call.shutdown()
    }
}
