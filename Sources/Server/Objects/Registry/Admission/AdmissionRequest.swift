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
    /// For lookups of other objects.
    let registry: Registry
    var webhookReinvocation = Reinvocation()
    var policyReinvocation = Reinvocation()
    let plan: WritePlan

    init(verb: Verb, operation: Operation, object: Message, old: Message?, registry: Registry) {
        self.verb = verb
        self.operation = operation
        self.object = object
        self.old = old
        self.registry = registry
        plan = registry.admission.plan(for: WriteClass(verb, operation, objectType: object.type), registry)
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
    package func admitted(sent object: Message, _ operation: Operation) async throws(APIError) -> Message {
        var request = admissionRequest(try inNamespace(object, operation), replacing: nil, operation)
        try await Admission.mutate(&request)
        try await Admission.validate(request)
        return request.object
    }

    /// Returns the body of a subresource with the namespace of the path.
    ///
    /// - Throws: 400 if it has another one.
    func inNamespace(_ object: Message, _ operation: Operation) throws(APIError) -> Message {
        var object = object
        try setNamespace(of: &object, operation)
        return object
    }

    /// Returns the admission request for a create, or for an update if there is an `old` object.
    func admissionRequest(
        _ object: Message, replacing old: Message?, _ operation: Operation
    ) -> AdmissionRequest {
        AdmissionRequest(
            verb: old == nil ? .create : .update, operation: operation, object: object, old: old,
            registry: self)
    }
}
