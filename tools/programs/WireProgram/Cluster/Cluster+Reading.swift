import APIClient
import APIErrors
import CommandSupport
import GRPC
import KubeClient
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
            let pager = client.jsonPager(at: resource.path(namespace: namespace), Selection(labels: selector))
            let items = try await pager.all { progress.advance(by: 0, detail: ", \(objects.count + $0) objects") }
            for item in items {
                guard var object = readable(item, of: resource.kind) else { continue }
                object["apiVersion"] = .string(resource.apiVersion)
                object["kind"] = .string(resource.kind)
                objects.append(object)
            }
            progress.advance(by: 1, detail: ", \(objects.count) objects")
        }
        return objects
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
        let call = try await GRPCClientCall.begin("Read", kubeconfig: kubeconfig)
        var objects: [ValueMap] = []
        var current = 0
        do {
            await call.finish(with: BulkMessages.readRequest(resources, namespace: namespace, selector: selector))
            while let message = try await call.nextMessage() {
                let before: Int = current
                for (selection, json) in try BulkMessages.objects(message) {
                    if let object = readable(json, of: "object") { objects.append(object) }
                    current = max(current, selection)
                }
                progress.advance(by: current - before, detail: ", \(objects.count) objects")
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
        return objects
    }
}
