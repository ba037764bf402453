import APIErrors
import Authorization
import Registry
import Wire

extension APIServer {
    /// Lists the objects without a namespace for `martlet doctor`, which may read this path. Nil for other requests.
    func leftoversResponse(_ context: RequestContext) async throws(APIError) -> APIResponse? {
        guard context.target.path == "/martlet/store/status", context.target.verb == "get",
            context.query["view"] == "leftovers"
        else { return nil }
        let found: Leftovers = try await longRequests.run(for: context.caller) { [registry] () throws(APIError) in
            try registry.leftovers()
        }
        var fields: ValueMap = ValueMap()
        fields["leftoverCount"] = .int(Int64(found.count))
        fields["leftovers"] = .list(found.names.map(Value.string))
        return APIResponse(status: 200, contentType: "application/json", body: .bytes(Value.map(fields).json))
    }
}
