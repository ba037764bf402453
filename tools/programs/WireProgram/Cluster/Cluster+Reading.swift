import APIClient
import Encodings
import GRPC
import Manifests
import Posix
import Wire

extension Cluster {
    private static let pageObjectsMax = 500

    /// Returns the objects of resources. The bulk service reads them all at one revision, REST each resource at its own.
    ///
    /// - Parameter namespace: Empty for all namespaces. Does not apply to cluster-scoped resources.
    func read(_ resources: [APIResource], namespace: String = "", selector: String = "") async throws -> [ValueMap] {
        guard !resources.isEmpty else { return [] }
        let progress = ProgressBar(total: resources.count, unit: "resources")
        defer { progress.clear() }
        if hasBulkService { return try await readInBulk(resources, namespace, selector, progress) }
        var objects: [ValueMap] = []
        for resource in resources {
            var continuation = ""
            repeat {
                continuation = try await readPage(
                    of: resource, namespace, selector, after: continuation, into: &objects)
                progress.advance(by: continuation.isEmpty ? 1 : 0, detail: ", \(objects.count) objects")
            } while !continuation.isEmpty
        }
        return objects
    }

    /// Returns the token of the next page; empty after the last one.
    private func readPage(
        of resource: APIResource, _ namespace: String, _ selector: String, after continuation: String,
        into objects: inout [ValueMap]
    ) async throws -> String {
        var target = "\(resource.path(namespace: namespace))?limit=\(Self.pageObjectsMax)"
        if !selector.isEmpty { target += "&labelSelector=\(PercentEncoding.encode(selector))" }
        if !continuation.isEmpty { target += "&continue=\(PercentEncoding.encode(continuation))" }
        // A page can be larger than the limit for one JSON value.
        guard let list = JSONParts.members(of: try await get(target)[...]), let items = list["items"] else {
            throw unreadable(resource.name)
        }
        for item in JSONParts.children(of: items) ?? [] {
            guard var object = Array(item).jsonObject else { throw unreadable(resource.name) }
            object["apiVersion"] = .string(resource.apiVersion)
            object["kind"] = .string(resource.kind)
            objects.append(object)
        }
        return list["metadata"].flatMap { Array($0).jsonObject }?.text("continue") ?? ""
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
                    guard let object = json.jsonObject else { throw unreadable("a bulk read") }
                    objects.append(object)
                    current = max(current, selection)
                }
                progress.advance(by: current - before, detail: ", \(objects.count) objects")
            }
        } catch {
            await call.shutdown()
            guard let status = error as? GRPCStatus else { throw error is Failure ? error : unreadable("a bulk read") }
            throw Rejection(code: status.code == .permissionDenied ? 403 : 500, description: status.message)
        }
        await call.shutdown()
        return objects
    }
}
