/// What the claims of a pod ask of its node. Equal for pods whose claims differ in their names only.
final class DeviceDemand: Hashable, Sendable {
    enum Claim: Hashable, Sendable {
        /// - Parameters:
        ///   - nodes: Those that reach its devices; nil for all.
        ///   - preference: Its part of the score.
        case allocated(nodes: [NodeSelectorTerm]?, preference: Int32)
        case missing(DeviceClaimSpec)
    }

    let claims: [Claim]
    let extended: ExtendedDemand?
    private let hash: Int

    init(_ claims: [Claim], _ extended: ExtendedDemand? = nil) {
        (self.claims, self.extended) = (claims, extended)
        var hasher = Hasher()
        hasher.combine(claims)
        hasher.combine(extended)
        hash = hasher.finalize()
    }

    static func == (one: DeviceDemand, other: DeviceDemand) -> Bool {
        one === other || one.hash == other.hash && one.claims == other.claims && one.extended == other.extended
    }

    func hash(into hasher: inout Hasher) { hasher.combine(hash) }

    /// What the claims without devices ask for.
    var missing: [DeviceClaimSpec] {
        claims.compactMap { claim in if case .missing(let spec) = claim { spec } else { nil } }
    }

    /// Whether the pod may need devices that it does not have yet.
    var needsNewDevices: Bool { extended != nil || !missing.isEmpty }

    /// Resources that devices provide on nodes that do not have them.
    var delegatedResources: Set<String> { extended.map { Set($0.classes.keys) } ?? [] }

    /// Whether nodes differ in their scores.
    var isPrioritized: Bool { missing.contains { $0.requests.contains(where: \.isPrioritized) } }
}

extension DeviceClaimSpec {
    /// The sum for the choices that an allocation uses: 8 for the best one of a request, 7 for the second, and so on.
    func preference(of allocation: DeviceAllocation) -> Int32 {
        let used = Set(allocation.devices.map(\.request))
        return requests.filter(\.isPrioritized).reduce(0) { sum, request in
            request.choices.enumerated().reduce(sum) { sum, choice in
                used.contains("\(request.name)/\(choice.element.name)") ? sum + Int32(8 - choice.offset) : sum
            }
        }
    }
}
