public import Wire

/// The quality of service class of a pod.
public enum QualityOfService: String {
    case guaranteed = "Guaranteed", burstable = "Burstable", bestEffort = "BestEffort"

    /// Returns Guaranteed if every container has limits for CPU and memory that equal its requests, BestEffort if no
    /// container has any, and Burstable otherwise.
    public static func of(_ spec: CoreV1.PodSpec) -> QualityOfService {
        of(pod: spec.tree["resources"], containers: spec.tree.values(at: resources)[...])
    }

    private static let resources: FieldPaths = FieldPaths(
        ["containers.resources", "initContainers.resources"], in: CoreV1.PodSpec.messageType)
    private static let amounts: FieldPaths = FieldPaths(
        ["limits", "requests"], in: CoreV1.ResourceRequirements.messageType)

    /// The same for the resources of the pod as a whole, and of each container; `.null` if a container has none.
    public static func of(pod: Value?, containers: ArraySlice<Value>) -> QualityOfService {
        var asksForNothing = true
        var isGuaranteed = true
        func look(at name: String, _ limits: Value?, _ requests: Value?) {
            let limit = amount(of: name, in: limits)
            let request = amount(of: name, in: requests)
            if limit != nil || request != nil { asksForNothing = false }
            guard isGuaranteed, let limit, let request else { return isGuaranteed = false }
            if limit.text != request.text, limit.compare(request) != 0 { isGuaranteed = false }
        }
        for value in pod.map({ [$0] }) ?? containers {
            guard case .message(let resources) = value else {
                isGuaranteed = false
                continue
            }
            let both: [Value] = resources.values(at: amounts)
            look(at: "cpu", both[0], both[1])
            look(at: "memory", both[0], both[1])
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
