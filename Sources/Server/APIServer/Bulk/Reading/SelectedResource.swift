import API
import APIErrors
import Authorization
import GRPC
import Registry

/// All objects of a selection, or one by its name: what one list or watch of the API returns.
struct SelectedResource: Sendable {
    /// The index of the selection in the client's request.
    let selection: Int
    let name: String?
    private let target: Target
    private let labelSelector: String
    private let fieldSelector: String

    /// The most names and selections in a request.
    static let countMax = 1_000
    /// The selectors of a request, which are parsed again for each name. The same limit as for an HTTP request's head.
    private static let selectorBytesMax: Int = 1 << 20

    /// - Throws: INVALID_ARGUMENT for a request that selects nothing, RESOURCE_EXHAUSTED for one that selects too much.
    static func all(of request: SelectionRequest) throws(GRPCStatus) -> [SelectedResource] {
        guard request.view != .none else { throw GRPCStatus(.invalidArgument, "VIEW_NONE is for writes only") }
        var resources: [SelectedResource] = []
        for (index, selection) in request.selections.enumerated() {
            guard !selection.target.apiVersion.isEmpty, !selection.target.resource.isEmpty else {
                throw GRPCStatus(.invalidArgument, "selection \(index) has no api_version or no resource")
            }
            var names = selection.names
            if !selection.target.name.isEmpty { names.append(selection.target.name) }
            if names.isEmpty { resources.append(SelectedResource(index, selection, name: nil)) }
            for name in names { resources.append(SelectedResource(index, selection, name: name)) }
            guard resources.count <= countMax else {
                throw GRPCStatus(.resourceExhausted, "the request has more than \(countMax) names and selections")
            }
        }
        guard !resources.isEmpty else { throw GRPCStatus(.invalidArgument, "the request has no selections") }
        let selectorBytes = resources.reduce(0) { $0 + $1.labelSelector.utf8.count + $1.fieldSelector.utf8.count }
        guard selectorBytes <= selectorBytesMax else {
            throw GRPCStatus(
                .resourceExhausted,
                "the selectors, counted once for each name, exceed the limit of \(selectorBytesMax >> 20) MiB: "
                    + "split the request")
        }
        return resources
    }

    private init(_ index: Int, _ selection: Selection, name: String?) {
        (self.selection, self.name, target) = (index, name, selection.target)
        (labelSelector, fieldSelector) = (selection.labelSelector, selection.fieldSelector)
    }

    /// A list at a revision, or at the newest one if that is empty. A named object is authorized as a get.
    func listing(at resourceVersion: String, from sender: RequestSender) -> ObjectRequest {
        var parameters = selectors
        if !resourceVersion.isEmpty {
            parameters += [("resourceVersion", resourceVersion), ("resourceVersionMatch", "Exact")]
        }
        return request(name == nil ? "list" : "get", name: name, parameters, sender)
    }

    /// A watch of the changes after a revision, or of all objects and then their changes if that is empty.
    func watching(after resourceVersion: String, from sender: RequestSender) -> ObjectRequest {
        var parameters = selectors + [("allowWatchBookmarks", "true")]
        if let name {
            let fields = ["metadata.name=\(name)", fieldSelector].filter { !$0.isEmpty }.joined(separator: ",")
            parameters = parameters.filter { $0.name != "fieldSelector" } + [("fieldSelector", fields)]
        }
        if resourceVersion.isEmpty {
            parameters += [("sendInitialEvents", "true"), ("resourceVersionMatch", "NotOlderThan")]
        } else {
            parameters.append(("resourceVersion", resourceVersion))
        }
        return request("watch", name: nil, parameters, sender)
    }

    private var selectors: [(name: String, value: String)] {
        [(name: "labelSelector", value: labelSelector), (name: "fieldSelector", value: fieldSelector)]
            .filter { !$0.value.isEmpty }
    }

    private func request(
        _ verb: String, name: String?, _ parameters: [(name: String, value: String)], _ sender: RequestSender
    ) -> ObjectRequest {
        let query = QueryParameters(parameters)
        return ObjectRequest(
            from: sender,
            target: RequestTarget(
                verb: verb, apiVersion: target.apiVersion, resource: target.resource,
                namespace: target.namespace.isEmpty ? nil : target.namespace, name: name, subresource: nil,
                query: query),
            parameters: query)
    }
}

extension GRPCStatus {
    /// The status of a call that cannot be answered at all.
    init(_ error: APIError) {
        let code: Code =
            switch error.code {
            case 400, 405, 406, 415, 422: .invalidArgument
            case 401: .unauthenticated
            case 403: .permissionDenied
            case 404: .notFound
            case 409: .aborted
            case 410: .outOfRange
            case 429 where error.trigger == .cutOff: .unavailable
            case 413, 429: .resourceExhausted
            case 503, 504: .unavailable
            case 500 where error.isStoreInterruption: .unavailable
            default: .internalError
            }
        self.init(code, error.message)
        asksForRetry = error.code == 429
    }
}
