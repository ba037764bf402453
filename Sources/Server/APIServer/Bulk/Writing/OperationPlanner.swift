import API
import APIErrors
import Authorization
import Kubernetes
import Registry
import Wire

/// The object of an operation. Operations with equal keys are executed in their order.
struct ObjectKey: Hashable, Sendable {
    var group: String
    var resource: String
    var namespace: String
    var name: String

    /// The other parts seldom differ within a call.
    func hash(into hasher: inout Hasher) {
        hasher.combine(namespace)
        hasher.combine(name)
    }
}

/// An operation, ready to be executed.
struct PlannedOperation: Sendable {
    var id: UInt64 = 0
    var request: ObjectRequest
    /// The name is empty if the server chooses it.
    let object: ObjectKey
    var repetition: Repetition
    /// Of a delete without preconditions. Gets the uid for its repetitions.
    var unconditional: (deletion: BulkOperation.Deletion, isDryRun: Bool)?

    /// The body once an attempt may have taken effect; nil if it stays the same.
    var repeatedBody: [UInt8]? {
        unconditional.flatMap { $0.deletion.uid.isEmpty ? nil : $0.deletion.body(isDryRun: $0.isDryRun) }
    }

    mutating func prepareRepetition(_ attempts: Repetition) {
        if attempts.mayHaveTakenEffect, let repeatedBody { request.body = repeatedBody }
    }

    /// Makes a delete without preconditions repeatable. Its repetitions get the uid of the object that had the name before
    /// the first attempt, so that they cannot delete a later one.
    mutating func limitRepetitions(toUID uid: (RequestTarget) -> String?) {
        guard let unconditional, let found = uid(request.target) else { return }
        self.unconditional?.deletion.uid = found
        repetition = Repetition(
            .findsNothing, isRepeatableByClient: false, hasSeveralWrites: request.target.hasSeveralWrites,
            isDryRun: unconditional.isDryRun)
    }
}

extension RequestTarget {
    /// A pod gets its deletion timestamp before it is removed, and an eviction first updates the disruption budget.
    fileprivate var hasSeveralWrites: Bool {
        group.isEmpty && resource == "pods" && (verb == "delete" || subresource == "eviction")
    }
}

/// Converts the operations of a batch to requests.
struct OperationPlanner: Sendable {
    /// Looks up a served resource by its name, or by its kind if the name is empty.
    typealias Lookup = @Sendable (_ apiVersion: String, _ name: String, _ kind: String) -> Resource?

    private let batch: Batch
    private let sender: RequestSender
    private let lookup: Lookup
    /// The parameters of every write of the batch.
    private let parameters: [(name: String, value: String)]
    private let requestIDs: RequestIDs

    init(_ batch: Batch, from sender: RequestSender, lookup: @escaping Lookup) {
        self.batch = batch
        self.sender = sender
        self.lookup = lookup
        requestIDs = RequestIDs(of: batch)
        parameters =
            [
                (name: "fieldManager", value: batch.fieldManager),
                (name: "fieldValidation", value: batch.fieldValidation),
                (name: "dryRun", value: batch.isDryRun ? "All" : ""),
            ].filter { !$0.value.isEmpty }
    }

    /// - Parameter index: The operation's position in the batch.
    /// - Throws: 400 or 404 for an operation whose object is not known.
    func plan(_ operation: BulkOperation, at index: Int) throws(APIError) -> PlannedOperation {
        var planned: PlannedOperation = try planAction(of: operation, at: index)
        if planned.request.target.verb != "create" {
            planned.request.requestID = requestIDs.id(ofChange: operation, at: index)
            planned.request.runPlace = requestIDs.runPlace(of: operation)
        }
        return planned
    }

    private func planAction(of operation: BulkOperation, at index: Int) throws(APIError) -> PlannedOperation {
        switch operation.action {
        case .create(let object, let requestID):
            var planned = try plan("create", operation.target, object)
            // Evictions and bindings create no object that a repetition could find.
            let isStored: Bool = planned.request.target.subresource == nil
            if isStored { planned.request.requestID = requestIDs.id(of: operation, at: index, given: requestID) }
            return finished(
                planned, isStored ? .idempotent : .never,
                isRepeatableByClient: !requestID.isEmpty || !batch.runID.isEmpty)
        case .update(let object): return finished(try plan("update", operation.target, object), .idempotent)
        case .apply(let object, let isForced):
            var planned = try plan("patch", operation.target, object)
            guard planned.request.mediaType != MediaType.protobuf.rawValue else {
                // Protobuf cannot distinguish a field that is not applied from one with an empty value.
                throw .unsupportedMediaType(accepted: [MediaType.json.rawValue, MediaType.yaml.rawValue])
            }
            planned.request.mediaType = PatchKind.apply.rawValue
            if isForced { planned.request.parameters = QueryParameters(parameters + [("force", "true")]) }
            return finished(planned, .idempotent)
        case .patch(let type, let patch):
            var planned = try plan("patch", operation.target, nil)
            planned.request.mediaType = type.kind.rawValue
            planned.request.body = patch
            planned.request.isPatchInYAML = batch.encoding == .yaml
            return finished(planned, type == .json ? .never : .idempotent)
        case .delete(let deletion):
            var planned = try plan("delete", operation.target, nil)
            planned.request.mediaType = MediaType.protobuf.rawValue
            planned.request.body = deletion.body(isDryRun: batch.isDryRun)
            guard deletion.uid.isEmpty, deletion.resourceVersion.isEmpty else {
                return finished(planned, .findsNothing)
            }
            var deleting: PlannedOperation = finished(planned, .never)
            deleting.unconditional = (deletion, batch.isDryRun)
            return deleting
        case nil: throw .badRequest("the operation has no action that this version knows")
        }
    }

    private struct Draft {
        var request: ObjectRequest
        var key: ObjectKey
    }

    private func finished(_ draft: Draft, _ repeatability: Repeatability, isRepeatableByClient: Bool = true)
        -> PlannedOperation
    {
        let repetition: Repetition = Repetition(
            repeatability, isRepeatableByClient: isRepeatableByClient,
            hasSeveralWrites: draft.request.target.hasSeveralWrites, isDryRun: batch.isDryRun)
        return PlannedOperation(request: draft.request, object: draft.key, repetition: repetition)
    }

    /// Finds the object of an operation: in its target, in the object, then in the defaults of the batch.
    private func plan(_ verb: String, _ target: Target, _ object: [UInt8]?) throws(APIError) -> Draft {
        var target = target
        if target.apiVersion.isEmpty { target.apiVersion = batch.defaults.apiVersion }
        if target.resource.isEmpty { target.resource = batch.defaults.resource }
        if target.subresource.isEmpty { target.subresource = batch.defaults.subresource }
        let form = object.map { ObjectForm(of: $0, in: batch.encoding) }
        var kind = ""
        var ownNamespace = ""
        if let object, let form {
            let facts = try ObjectFacts(of: object, form)
            if target.apiVersion.isEmpty { target.apiVersion = facts.apiVersion }
            ownNamespace = facts.namespace
            if target.name.isEmpty { target.name = facts.name }
            kind = facts.kind
            guard target.name == facts.name || facts.name.isEmpty || !target.subresource.isEmpty else {
                throw .badRequest("the name of the object (\(facts.name)) is not that of the target (\(target.name))")
            }
        }
        let resource = try resource(&target, kind: kind)
        if resource?.isNamespaced == false {
            // A batch may have objects of both scopes. As over HTTPS, such an object loses the namespace that it names.
        } else if target.namespace.isEmpty {
            target.namespace = ownNamespace.isEmpty ? batch.defaults.namespace : ownNamespace
            guard !target.namespace.isEmpty else {
                throw .badRequest("the namespace is missing in the target, the object and the batch's defaults")
            }
        }
        let isNamed = verb != "create" || !target.subresource.isEmpty
        if isNamed, target.name.isEmpty {
            guard batch.defaults.name.utf8.count <= BulkService.sharedTextBytesMax else {
                throw .badRequest("the default name exceeds \(BulkService.sharedTextBytesMax) bytes")
            }
            target.name = batch.defaults.name
        }
        guard !isNamed || !target.name.isEmpty else { throw .badRequest("the operation names no object") }
        var request = ObjectRequest(
            from: sender,
            target: RequestTarget(
                verb: verb, apiVersion: target.apiVersion, resource: target.resource,
                namespace: target.namespace.isEmpty ? nil : target.namespace, name: isNamed ? target.name : nil,
                subresource: target.subresource.isEmpty ? nil : target.subresource, query: QueryParameters([])),
            parameters: QueryParameters(parameters))
        if let object, let form { (request.body, request.mediaType) = (object, form.mediaType.rawValue) }
        let key = ObjectKey(
            group: request.target.group, resource: target.resource, namespace: target.namespace, name: target.name)
        return Draft(request: request, key: key)
    }

    /// Looks up the resource, and sets its name if only the kind is known. Nil for a resource that is not served: the
    /// request is then refused like its HTTP counterpart.
    private func resource(_ target: inout Target, kind: String) throws(APIError) -> Resource? {
        guard target.resource.isEmpty else { return lookup(target.apiVersion, target.resource, "") }
        guard !kind.isEmpty, !target.apiVersion.isEmpty else {
            throw .badRequest(
                "the resource is missing in the target and the batch's defaults, and the object has no kind")
        }
        guard let resource = lookup(target.apiVersion, "", kind) else {
            throw APIError(
                code: 404, reason: .notFound,
                message: "no matches for kind \(kind.quoted) in version \(target.apiVersion.quoted)"
            ).triggered(by: .unknownKind)
        }
        target.resource = resource.name
        return resource
    }
}

extension BulkOperation.PatchType {
    fileprivate var kind: PatchKind {
        switch self {
        case .merge: .merge
        case .json: .json
        case .strategic: .strategic
        }
    }
}

extension BulkOperation.Deletion {
    fileprivate func body(isDryRun: Bool) -> [UInt8] { ObjectCodec.encode(options(isDryRun: isDryRun).tree, .protobuf) }

    private func options(isDryRun: Bool) -> MetaV1.DeleteOptions {
        MetaV1.DeleteOptions {
            $0.gracePeriodSeconds = gracePeriodSeconds.map { Int($0) }
            if !propagationPolicy.isEmpty { $0.propagationPolicy = propagationPolicy }
            if isDryRun { $0.dryRun = ["All"] }
            guard !uid.isEmpty || !resourceVersion.isEmpty else { return }
            $0.preconditions = MetaV1.Preconditions {
                if !uid.isEmpty { $0.uid = uid }
                if !resourceVersion.isEmpty { $0.resourceVersion = resourceVersion }
            }
        }
    }
}
