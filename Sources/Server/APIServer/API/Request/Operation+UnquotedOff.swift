import Kubernetes
import Registry
import Wire

extension Operation {
    /// Lets `mode: Off` stop rebalancing. Without quotes, YAML reads `Off` as a boolean, so kubectl sends `false`.
    mutating func acceptUnquotedOff() {
        // A body that cannot be parsed is reported when it is decoded.
        guard type === MartletSchedulingV1.SchedulingPolicy.messageType, case .encoded(let bytes, let mediaType) = body,
            case .map(var policy)? = (try? Value(json: bytes)) ?? (try? Value(yaml: bytes)),
            case .map(var spec)? = policy["spec"], case .map(var rebalance)? = spec["rebalance"],
            rebalance["mode"] == .bool(false)
        else { return }
        rebalance["mode"] = .string("Off")
        spec["rebalance"] = .map(rebalance)
        policy["spec"] = .map(spec)
        body = .encoded(Value.map(policy).json, mediaType: mediaType)
    }
}
