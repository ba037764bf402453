import APIErrors
import Authentication
import Authorization
internal import FoundationEssentials
import Registry
import Wire

// The server's part of `martlet store undelete`. Both paths take snapshot entries, which only the server can decrypt.
extension APIServer {
    private static let undeletePath: String = "/martlet/store/undelete"
    private static let inspectionPath: String = "/martlet/store/undelete/inspect"

    /// Returns nil for a request that is not part of an undelete.
    func undeleteResponse(to request: APIRequest, _ context: RequestContext) async throws(APIError) -> APIResponse? {
        let path = context.target.path
        guard path == Self.undeletePath || path == Self.inspectionPath else { return nil }
        guard context.target.verb == "post" else { throw .methodNotAllowed }
        try await requireAdministrator(context)
        let entries = try SnapshotEntry.all(in: try await body(of: request, context))
        try await registry.confirmNewest()
        return try await longRequests.run(for: context.caller, holding: context.slot) { [self] () throws(APIError) in
            guard path == Self.inspectionPath else { return try Self.json(await undelete(entries, context)) }
            var inspections: [EntryState] = []
            for entry in entries { inspections.append(try await registry.inspect(entry)) }
            return try Self.json(inspections)
        }
    }

    /// Whoever chooses UIDs and status can take over volumes and dependents, so access to the path is not enough.
    private func requireAdministrator(_ context: RequestContext) async throws(APIError) {
        let everything = RequestTarget(
            verb: "*", group: "*", version: "*", resource: "*", namespace: nil, name: nil, subresource: nil)
        do throws(APIError) { try await permit(Attributes(of: everything, by: context.caller), context.slot) } catch {
            guard error.code == 403 else { throw error }
            throw APIError(
                code: 403, reason: .forbidden,
                message: "only cluster administrators may undelete objects: user \"\(context.caller.name)\" needs "
                    + "the ClusterRole cluster-admin")
        }
    }

    /// Executes a create for each entry, in one atomic batch. The audit log has each of them.
    private func undelete(_ entries: [SnapshotEntry], _ context: RequestContext) async -> UndeleteResult {
        let dryRun: String? = context.query["dryRun"]
        let parameters = QueryParameters(dryRun.map { [(name: "dryRun", value: $0)] } ?? [])
        let sender = RequestSender(ofOperationsBy: context.user, as: context.sender, userAgent: "martlet-undelete")
        var requests: [ObjectRequest] = []
        for (index, entry) in entries.enumerated() {
            let object: Message
            do throws(APIError) { object = try await registry.object(toUndelete: entry) } catch {
                return UndeleteResult(error, at: index)
            }
            let target = RequestTarget(
                verb: "create", group: object.type.group, version: object.type.version,
                resource: object.type.resource?.name ?? "",
                namespace: entry.key.namespace.isEmpty ? nil : entry.key.namespace, name: nil, subresource: nil)
            var request = ObjectRequest(from: sender, target: target, parameters: parameters)
            request.mediaType = "application/json"
            request.undeleted = object
            requests.append(request)
        }
        switch await respond(toAtomic: requests, isDryRun: dryRun != nil, at: context.place) {
        case .executed(let responses): return .created(warnings: responses.map(\.warnings))
        case .refused(let index, let error, _): return UndeleteResult(error, at: index)
        }
    }

    private static func json(_ value: some Encodable) throws(APIError) -> APIResponse {
        do {
            let bytes = Array(try JSONEncoder().encode(value))
            return APIResponse(status: 200, contentType: "application/json", body: .bytes(bytes))
        } catch { throw .internalError("the response cannot be encoded: \(error)") }
    }
}

extension UndeleteResult {
    fileprivate init(_ error: APIError, at index: Int?) {
        if let index, error.reason == .alreadyExists {
            self = .exists(index: index)
        } else {
            self = .rejected(index: index, code: error.code == 0 ? 500 : error.code, message: error.message)
        }
    }
}
