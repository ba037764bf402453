import APIErrors
internal import Kubernetes
internal import Wire

/// Warnings about amounts of resources.
enum QuantityWarnings {
    /// Warns about a fractional number of bytes, such as `100m` where `100M` was meant.
    ///
    /// - Parameter quantities: The value of a map of them.
    static func fraction(of resource: String, in quantities: Value?, at path: @autoclosure () -> String) -> [Diagnostic]
    {
        guard case .map(let map)? = quantities, let quantity = map[resource].flatMap(Quantity.init),
            isFraction(quantity)
        else { return [] }
        return [
            Diagnostic(
                .suspicious, at: "\(path())[\(resource)]",
                "fractional byte value \(quantity.text.goQuoted) is invalid, must be an integer")
        ]
    }

    static func isFraction(_ quantity: Quantity) -> Bool { quantity.milliunits % 1000 != 0 }

    static func of(_ claim: CoreV1.PersistentVolumeClaimSpec, at path: String) -> [Diagnostic] {
        let resources = claim.resources.tree
        return fraction(of: "storage", in: resources["requests"], at: "\(path).resources.requests")
            + fraction(of: "storage", in: resources["limits"], at: "\(path).resources.limits")
    }
}
