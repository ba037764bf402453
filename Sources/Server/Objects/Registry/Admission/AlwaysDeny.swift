import APIErrors
import Authentication
import Wire

/// Rejects all writes and connections, except for the server's own writes, without which it cannot start.
struct AlwaysDeny: MutatingPlugin, OptionalPlugin {
    func handles(_ type: MessageType) -> Bool { true }

    func mutate(_ request: inout AdmissionRequest) throws(APIError) { try validate(request) }

    func validate(_ request: AdmissionRequest) throws(APIError) {
        request.registry.rehearsal?.refuse()
        guard request.operation.caller != .system else { return }
        throw request.refusal("admission control is denying all modifications")
    }
}
