import Wire

/// A create in the one pass, with the data that admission plugins need.
final class DraftRequest {
    let operation: Operation
    /// For lookups of other objects.
    let registry: Registry
    /// What the server has chosen so far, so that the general path can repeat it.
    private(set) var choices: ServerChoices = ServerChoices()

    init(_ operation: Operation, _ registry: Registry) {
        self.operation = operation
        self.registry = registry
    }

    var namespace: String { operation.namespace ?? "" }

    /// For code that reads only the operation of a request.
    var withoutObject: AdmissionRequest {
        registry.admissionRequest(Message(operation.type), replacing: nil, operation)
    }

    /// Returns random bits for a generated name.
    func random() -> UInt64 {
        let bits: UInt64 = registry.environment.random()
        #if DEBUG
            choices.randoms.append(bits)
        #endif
        return bits
    }
}
