import Kubernetes
import Wire

extension [CoreV1.EndpointSubset] {
    /// Maximum number of addresses in an Endpoints object that the controller writes.
    static let addressesMax = 1000
    /// The memory of an address in a subset, and of the endpoint that is derived from it.
    private static let bytesPerAddress: Int = 512

    /// The same endpoints in Kubernetes' canonical form: ports that the same addresses offer are in one subset, and
    /// addresses are sorted. An address that is both ready and not ready counts as not ready.
    func repacked() -> [CoreV1.EndpointSubset] {
        var addresses: [AddressKey: CoreV1.EndpointAddress] = [:]
        // The key nil is for addresses without ports.
        var ports: [CoreV1.EndpointPort?] = []
        var subsetsOfPort: [CoreV1.EndpointPort?: [Int]] = [:]
        var entries: [[(AddressKey, Bool)]] = []
        for subset in self {
            let own = subset.addresses.map { ($0, true) } + subset.notReadyAddresses.map { ($0, false) }
            guard !own.isEmpty else { continue }
            for port in subset.ports.isEmpty ? [nil] : subset.ports.map(Optional.some) {
                if subsetsOfPort[port] == nil { ports.append(port) }
                subsetsOfPort[port, default: []].append(entries.count)
            }
            entries.append(
                own.map { address, isReady in
                    let key = AddressKey(address)
                    if addresses[key] == nil { addresses[key] = address }
                    return (key, isReady)
                })
        }
        // Ports of the same subsets have the same addresses, which are collected once.
        var offers: [(readiness: [AddressKey: Bool], ports: [CoreV1.EndpointPort])] = []
        var indexOfSubsets: [[Int]: Int] = [:]
        var indexOfOffer: [[AddressKey: Bool]: Int] = [:]
        for port in ports {
            let subsets = subsetsOfPort[port, default: []]
            if indexOfSubsets[subsets] == nil {
                guard Budget.spend(bytes: subsets.reduce(0) { $0 + entries[$1].count } * Self.bytesPerAddress) else {
                    return []
                }
                let offer = [AddressKey: Bool](subsets.flatMap { entries[$0] }) { $0 && $1 }
                let index = indexOfOffer[offer] ?? offers.count
                if index == offers.count { offers.append((offer, [])) }
                indexOfOffer[offer] = index
                indexOfSubsets[subsets] = index
            }
            if let port, let index = indexOfSubsets[subsets] { offers[index].ports.append(port) }
        }
        return offers.map { offer, ports in
            let sorted = offer.sorted { $0.key < $1.key }
            return CoreV1.EndpointSubset {
                $0.addresses = sorted.filter(\.value).compactMap { addresses[$0.key] }
                $0.notReadyAddresses = sorted.filter { !$0.value }.compactMap { addresses[$0.key] }
                $0.ports = ports
            }
        }
    }

    /// Whether at most the order of subsets and ports differs. Kubernetes sorts these by a hash of its own.
    func isReordering(of other: Self) -> Bool {
        let byPorts = Dictionary(grouping: other) { Set($0.ports) }
        return count == other.count
            && allSatisfy { subset in
                byPorts[Set(subset.ports), default: []].contains {
                    $0.addresses == subset.addresses && $0.notReadyAddresses == subset.notReadyAddresses
                }
            }
    }

    /// Removes addresses above the maximum, first those that are not ready, from each subset in proportion to its size.
    /// Returns whether there were too many.
    mutating func truncate() -> Bool {
        let readyCount = reduce(0) { $0 + $1.addresses.count }
        let unreadyCount = reduce(0) { $0 + $1.notReadyAddresses.count }
        guard readyCount + unreadyCount > Self.addressesMax else { return false }
        let keepsReady = readyCount <= Self.addressesMax
        let total = keepsReady ? unreadyCount : readyCount
        let countMax = keepsReady ? Self.addressesMax - readyCount : Self.addressesMax
        var left = countMax
        for index in indices {
            let all = keepsReady ? self[index].notReadyAddresses : self[index].addresses
            let share = (Double(all.count) / Double(total) * Double(countMax)).rounded(.up)
            let kept = [CoreV1.EndpointAddress](all.prefix(Swift.min(Int(share), left)))
            left -= kept.count
            if keepsReady {
                self[index].notReadyAddresses = kept
            } else {
                self[index].addresses = kept
                self[index].notReadyAddresses = []
            }
        }
        return true
    }
}

/// Pods that use the network of the same host have the same IP.
private struct AddressKey: Hashable, Comparable {
    let ip: String
    let uid: String

    init(_ address: CoreV1.EndpointAddress) { (ip, uid) = (address.ip, address.targetRef?.uid ?? "") }

    static func < (a: Self, b: Self) -> Bool { (a.ip, a.uid) < (b.ip, b.uid) }
}
