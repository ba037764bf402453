import Wire

/// The quality of service class of a pod.
public enum QualityOfService: String {
    case guaranteed = "Guaranteed", burstable = "Burstable", bestEffort = "BestEffort"

    /// Returns Guaranteed if every container has limits for CPU and memory that equal its requests, BestEffort if no
    /// container has any, and Burstable otherwise.
    public static func of(_ spec: CoreV1.PodSpec) -> QualityOfService {
        var asksForNothing = true
        var isGuaranteed = true
        func look(at resources: Message?) {
            for name in ["cpu", "memory"] {
                let limit = amount(of: name, in: resources?["limits"])
                let request = amount(of: name, in: resources?["requests"])
                if limit != nil || request != nil { asksForNothing = false }
                guard let limit, let request else { isGuaranteed = false; continue }
                if limit.text != request.text, limit.compare(request) != 0 { isGuaranteed = false }
            }
        }
        if case .message(let resources)? = spec.tree["resources"] {
            look(at: resources)
        } else {
            for list in ["containers", "initContainers"] {
                guard case .list(let containers)? = spec.tree[list] else { continue }
                for case .message(let container) in containers {
                    guard case .message(let resources)? = container["resources"] else {
                        look(at: nil)
                        continue
                    }
                    look(at: resources)
                }
            }
        }
        if asksForNothing { return .bestEffort }
        return isGuaranteed ? .guaranteed : .burstable
    }

    /// Returns an amount; nil if it is missing or zero.
    private static func amount(of name: String, in amounts: Value?) -> Quantity? {
        guard case .map(let map)? = amounts, let quantity = map[name].flatMap(Quantity.init)
        else { return nil }
        return quantity.text == "0" ? nil : quantity
    }
}
