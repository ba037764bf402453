import APIErrors
import Kubernetes
import Wire

/// A write with the data that admission plugins need.
struct AdmissionRequest: Sendable {
    enum Verb: String {
        case create = "CREATE", update = "UPDATE", delete = "DELETE"
        /// A connection to a pod, node or service, whose object is its parameters.
        case connect = "CONNECT"
    }

    let verb: Verb
    let operation: Operation
    /// The object to store; for a deletion, the stored object.
    var object: Message
    /// The stored object; nil for a create.
    let old: Message?
    let origin: WriteOrigin
    let sent: SentDetails
    /// For lookups of other objects.
    let registry: Registry
    var webhookReinvocation = Reinvocation()
    var policyReinvocation = Reinvocation()
    let plan: WritePlan

    init(
        verb: Verb, operation: Operation, object: Message, old: Message?, from origin: WriteOrigin = .direct,
        sent: SentDetails = SentDetails(), registry: Registry
    ) {
        self.verb = verb
        self.operation = operation
        self.object = object
        self.old = old
        self.registry = registry
        self.origin = origin
        self.sent = sent
        let write = WriteClass(verb, operation, objectType: object.type, isOfScale: origin.isScale)
        plan = registry.admission.plan(for: write, registry)
    }

    var subresource: String? { operation.subresource?.name }
    var namespace: String { operation.namespace ?? "" }
    /// Whether the request creates an object, not a subresource of an existing one.
    var isCreation: Bool { plan.write.isCreation }

    /// Calls `change` with the object, which must be a pod, without copying it.
    mutating func changePod<Failure>(_ change: (inout CoreV1.Pod) throws(Failure) -> Void) throws(Failure) {
        var pod = CoreV1.Pod(unchecked: object)
        object = Message(object.type)
        defer { object = pod.tree }
        try change(&pod)
    }

    /// 403 for the object, with Kubernetes' message.
    ///
    /// - Parameter cause: For programs, `NodeCapacity`.
    func refusal(_ why: String, cause: String? = nil) -> APIError {
        let metadata = object.metadata
        let names = [operation.name ?? "", metadata.name, metadata.generateName].filter { !$0.isEmpty }
        let causes = cause.map { [APIError.Cause(reason: $0, message: "")] } ?? []
        return .forbidden(operation.qualified, names.first ?? "Unknown", because: why, causes: causes)
    }
}

extension Registry {
    /// Returns the body of a subresource that is not the object itself, such as a binding, after webhooks have admitted
    /// it.
    func admitted(sent object: Message, _ operation: Operation) async throws(APIError) -> Message {
        var request = admissionRequest(Proposal(try inNamespace(object, operation)), operation)
        try await Admission.mutate(&request)
        try await Admission.validate(request)
        return request.object
    }

    /// Returns the body of a review with its managed fields, after webhooks have admitted it.
    package func review(in operation: Operation) async throws(APIError) -> Message {
        var proposal: Proposal = try proposal(in: operation)
        await recordOwners(of: &proposal.object, OwnedWrite(sent: proposal.sent), operation)
        return try await admitted(sent: proposal.object, operation)
    }

    /// Returns the body of a subresource with the namespace of the path.
    ///
    /// - Throws: 400 if it has another one.
    func inNamespace(_ object: Message, _ operation: Operation) throws(APIError) -> Message {
        var object = object
        try setNamespace(of: &object, operation)
        return object
    }

    func admissionRequest(_ proposal: Proposal, _ operation: Operation) -> AdmissionRequest {
        AdmissionRequest(
            verb: proposal.current == nil ? .create : .update, operation: operation, object: proposal.object,
            old: proposal.old, from: proposal.origin, sent: proposal.sent, registry: self)
    }
}
