import APIErrors
internal import Kubernetes
internal import Wire

/// Warnings about ports that the containers of a pod share.
enum PortWarnings {
    private struct Place {
        let container: PlacedContainer
        let index: Int
        let port: CoreV1.ContainerPort

        var path: String { "\(container.path).ports[\(index)]" }
    }

    /// Holds for a pod's spec that may have warnings about the ports of containers that are not ephemeral.
    static let mayApply: FieldCondition =
        .container(.has("ports.hostIP"))
        || (.several(["containers", "initContainers"]) || .some("containers", .several(["ports"])))
            && .any(["containerPort", "name"].map { .repeats("containers.ports.\($0)", "initContainers.ports.\($0)") })

    static func of(_ containers: [PlacedContainer]) -> [Diagnostic] {
        let places = containers.flatMap { placed in
            placed.container.ports.enumerated().map { Place(container: placed, index: $0, port: $1) }
        }
        guard places.count > 1 || places.first?.port.hostIP.isEmpty == false else { return [] }
        return overlaps(places) + repeatedNames(places)
    }

    private static func overlaps(_ places: [Place]) -> [Diagnostic] {
        var warnings: [Diagnostic] = []
        var earlier: [String: [Place]] = [:]
        for place in places {
            let port = place.port
            if !port.hostIP.isEmpty, port.hostPort == 0 {
                warnings.append(
                    Diagnostic(
                        .suspicious, at: place.path,
                        "hostIP set without hostPort: {Name:\(port.name) "
                            + "HostPort:0 ContainerPort:\(port.containerPort) Protocol:\(port.protocol) "
                            + "HostIP:\(port.hostIP)}"))
            }
            if warnings.count >= ObjectWarnings.countMax { break }
            let key = "\(port.containerPort)/\(port.protocol)"
            let others = earlier[key, default: []]
            for other in others {
                guard let relation = relation(port, other.port) else { continue }
                warnings.append(
                    Diagnostic(.suspicious, at: place.path, "\(relation) port definition with \(other.path)"))
            }
            if others.count < ObjectWarnings.countMax { earlier[key] = others + [place] }
        }
        return warnings
    }

    /// How two ports with the same number and protocol conflict; nil if they do not.
    private static func relation(
        _ port: CoreV1.ContainerPort, _ other: CoreV1.ContainerPort
    ) -> String? {
        if port.hostIP == other.hostIP, port.hostPort == other.hostPort { return "duplicate" }
        if port.hostPort == 0 || other.hostPort == 0 { return "overlapping" }
        let isOneOfAnyAddress = port.hostIP.isEmpty != other.hostIP.isEmpty
        return port.hostPort == other.hostPort && isOneOfAnyAddress ? "dangerously ambiguous" : nil
    }

    private static func repeatedNames(_ places: [Place]) -> [Diagnostic] {
        var first: [String: Place] = [:]
        return places.compactMap { place in
            let name = place.port.name
            guard !name.isEmpty else { return nil }
            guard let other = first[name]?.path else {
                first[name] = place
                return nil
            }
            return Diagnostic(
                .suspicious, at: place.path,
                "duplicate port name \(name.goQuoted) with \(other), services and "
                    + "probes that select ports by name will use \(other)")
        }
    }
}
