/// The ready endpoints of all Services, as their EndpointSlices list them.
public struct ServiceEndpoints: Sendable {
    public enum Target: Hashable, Sendable {
        case pod(PodName)
        /// An endpoint without a `targetRef`. It may still be a pod's.
        case address(String)
    }

    public struct Slice: Sendable {
        let service: PodName
        let targets: [Target]

        public init(service: PodName, targets: [Target]) {
            self.service = service
            self.targets = targets
        }
    }

    /// Its endpoints are addresses of nodes, which any pod in the host's network shares.
    static let apiService: PodName = PodName("default", "kubernetes")

    private var slices: [PodName: Slice] = [:]
    private var slicesOfService: [PodName: Set<PodName>] = [:]
    private var slicesOfTarget: [Target: Set<PodName>] = [:]

    public init() {}

    /// - Parameter slice: nil if it was deleted.
    public mutating func update(_ slice: Slice?, named name: PodName) {
        func remove<Key>(_ key: Key, from index: inout [Key: Set<PodName>]) {
            index[key]?.remove(name)
            if index[key]?.isEmpty == true { index[key] = nil }
        }
        if let old = slices.removeValue(forKey: name) {
            remove(old.service, from: &slicesOfService)
            for target in old.targets { remove(target, from: &slicesOfTarget) }
        }
        guard let slice, slice.service != Self.apiService else { return }
        slices[name] = slice
        slicesOfService[slice.service, default: []].insert(name)
        for target in slice.targets { slicesOfTarget[target, default: []].insert(name) }
    }

    func services(of pod: PodDescription) -> Set<PodName> {
        let targets: [Target] = [.pod(pod.name)] + pod.mobility.addresses.map(Target.address)
        return Set(targets.flatMap { slicesOfTarget[$0] ?? [] }.compactMap { slices[$0]?.service })
    }

    func targets(of service: PodName) -> some Sequence<Target> {
        (slicesOfService[service] ?? []).compactMap { slices[$0]?.targets }.joined()
    }
}
