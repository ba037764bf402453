import APIErrors
import Authentication
import Authorization
import Kubernetes
import Registry
import Tables
import Wire

extension Operation {
    /// Parses the parameters and the body of a request over HTTP.
    init(
        _ route: Router.Route, _ context: RequestContext, _ request: APIRequest,
        body: () async throws(APIError) -> [UInt8]
    ) async throws(APIError) {
        var included: IncludedObject?
        if let text = context.query["includeObject"], request.header("accept").contains("as=Table") {
            included = try IncludedObject(parameter: text)
        }
        let isWrite: Bool = route.verb != .get && route.verb != .list && route.verb != .watch
        try await self.init(
            route, context, contentType: isWrite ? request.header("content-type") : "",
            userAgent: isWrite ? request.header("user-agent") : "", body: body)
        channel = .rest
        if let included { list.tableObjects = included }
    }

    /// Parses the parameters and the body of a routed request.
    ///
    /// - Parameter userAgent: Its first part is the default field manager.
    /// - Throws: 400, 413, 415 or 422.
    init(
        _ route: Router.Route, _ context: RequestContext, contentType: String, userAgent: String,
        body read: () async throws(APIError) -> [UInt8]
    ) async throws(APIError) {
        let query: QueryParameters = context.query
        self.init(
            caller: context.caller, verb: route.verb, type: route.type, resource: route.resource,
            subresource: route.subresource,
            namespace: route.type === Registry.namespaceType ? nil : context.target.namespace,
            name: context.target.name)
        definition = route.definition
        if let advice = route.definition.deprecationWarning { warnings.add(advice) }
        switch verb {
        case .get:
            if query.flag("export") {
                throw .badRequest("the export parameter, deprecated since v1.14, is no longer supported")
            }
            list.resourceVersion = query["resourceVersion"] ?? ""
        case .list, .watch: try list.read(query, isWatch: verb == .watch)
        case .create, .update, .patch:
            let type: String = mediaType(contentType)
            write = try verb == .patch ? parameters(ofPatch: type, query) : parameters(ofObject: type, query)
            if write.fieldManager.isEmpty { write.fieldManager = FieldManager.name(userAgent: userAgent) }
            body = .encoded(try await read(), mediaType: type.isEmpty ? "application/json" : type)
        case .delete, .deletecollection: try readDeletion(try await read(), mediaType(contentType), context)
        }
    }

    private func parameters(ofObject mediaType: String, _ query: QueryParameters) throws(APIError) -> WriteParameters {
        guard ["", "application/json", "application/yaml", "application/vnd.kubernetes.protobuf"].contains(mediaType)
        else { throw .unsupportedMediaType() }
        return try WriteParameters(query, kind: verb == .create ? "CreateOptions" : "UpdateOptions")
    }

    private func parameters(ofPatch mediaType: String, _ query: QueryParameters) throws(APIError) -> WriteParameters {
        guard let kind = PatchKind(rawValue: mediaType) else { throw .unsupportedMediaTypeOfPath }
        if kind == .strategic, type.isCustom {
            throw .unsupportedMediaType(accepted: [
                PatchKind.json.rawValue, PatchKind.merge.rawValue, PatchKind.apply.rawValue,
            ])
        }
        return try WriteParameters(query, kind: "PatchOptions", patch: kind)
    }

    private mutating func readDeletion(_ bytes: [UInt8], _ mediaType: String, _ context: RequestContext)
        throws(APIError)
    {
        var options: MetaV1.DeleteOptions?
        if !bytes.isEmpty {
            let tree = try Decoding.options(
                bytes, mediaType: mediaType.isEmpty ? "application/json" : mediaType,
                type: MetaV1.DeleteOptions.messageType)
            options = MetaV1.DeleteOptions(tree)
            context.audit?.ifLogged?.record(request: tree)
        }
        write = try WriteParameters(deleting: context.query, body: options)
        if type === BatchV1.Job.messageType, write.delete.propagation == nil {
            warnings.add(
                "child pods are preserved by default when jobs are deleted; set "
                    + "propagationPolicy=Background to remove them or set propagationPolicy=Orphan to "
                    + "suppress this warning")
        }
        guard verb == .deletecollection else { return }
        try list.read(context.query, isWatch: false)
        // The query's resourceVersion is that of the list.
        if options == nil { write.delete.preconditionResourceVersion = nil }
    }
}

/// A Content-Type without its parameters.
private func mediaType(_ header: String) -> String {
    if MediaType(rawValue: header) != nil || PatchKind(rawValue: header) != nil { return header }
    return String(trimmed(header.prefix { $0 != ";" })).lowercased()
}

extension ResponseFormat {
    /// - Throws: 406 if the client accepts no supported format. Custom kinds have protobuf only for their metadata.
    init(_ request: APIRequest, for route: Router.Route) throws(APIError) {
        let accept = request.header("accept")
        let header: AcceptHeader = .read(accept)
        guard header.namesServedType || route.type.isCustom,
            let form = ResponseFormat(
                header, shapes: route.shapes, hasProtobuf: !route.type.isCustom, hasYAML: route.verb != .watch)
        else { throw header.namesServedType ? .notAcceptable() : Self.notAcceptable }
        self = form
        if shape == .metadata { try checkMetadata(for: route.verb) }
    }

    /// - Throws: 406 if the metadata of a list is requested for one object, or the reverse.
    private func checkMetadata(for verb: Operation.Verb) throws(APIError) {
        let isList = verb == .list || verb == .deletecollection
        guard verb != .watch, verb != .delete, isList != isMetadataList else { return }
        let message =
            isList
            ? "you requested PartialObjectMetadata, but the requested object is a list"
            : "you requested PartialObjectMetadataList, but the requested object is not a list"
        throw APIError(code: 406, reason: .notAcceptable, message: message)
    }

    /// 406 for a request that accepts no supported format.
    static let notAcceptable = APIError(
        code: 406, reason: .notAcceptable,
        message: "406: Not Acceptable\n\nAvailable representations: "
            + APIError.mediaTypes.joined(separator: ", "), details: APIError.Details())
}
