import Kubernetes
import Wire

extension Operation {
    /// The operation with the rebalancing mode `Off` in place of `false`; nil if it has no such mode.
    ///
    /// Without quotes, YAML reads `Off` as a boolean, so kubectl sends `false`.
    var withQuotedOff: Operation? {
        // A body that cannot be parsed is reported when it is decoded.
        guard type === MartletSchedulingV1.SchedulingPolicy.messageType, case .encoded(let bytes, let mediaType) = body,
            case .map(var policy)? = (try? Value(json: bytes)) ?? (try? Value(yaml: bytes)),
            case .map(var spec)? = policy["spec"], case .map(var rebalance)? = spec["rebalance"],
            rebalance["mode"] == .bool(false)
        else { return nil }
        rebalance["mode"] = .string("Off")
        spec["rebalance"] = .map(rebalance)
        policy["spec"] = .map(spec)
        var operation = self
        operation.body = .encoded(Value.map(policy).json, mediaType: mediaType)
        return operation
    }
}
