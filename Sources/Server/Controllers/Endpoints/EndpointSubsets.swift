import Kubernetes
import Wire

extension [CoreV1.EndpointSubset] {
    /// Maximum number of addresses in an Endpoints object that the controller writes.
    static let addressesMax = 1000

    /// The same endpoints in Kubernetes' canonical form: ports that the same addresses offer are in one subset, and
    /// addresses are sorted. An address that is both ready and not ready counts as not ready.
    func repacked() -> [CoreV1.EndpointSubset] {
        var addresses: [AddressKey: CoreV1.EndpointAddress] = [:]
        // The key nil is for addresses without ports.
        var ports: [CoreV1.EndpointPort?] = []
        var offers: [CoreV1.EndpointPort?: [AddressKey: Bool]] = [:]
        for subset in self {
            let entries = subset.addresses.map { ($0, true) } + subset.notReadyAddresses.map { ($0, false) }
            guard !entries.isEmpty else { continue }
            for port in subset.ports.isEmpty ? [nil] : subset.ports.map(Optional.some) {
                if offers[port] == nil { ports.append(port) }
                for (address, isReady) in entries {
                    let key = AddressKey(address)
                    if addresses[key] == nil { addresses[key] = address }
                    offers[port, default: [:]][key] = isReady && offers[port]?[key] ?? true
                }
            }
        }
        var order: [[AddressKey: Bool]] = []
        var portsOfOffer: [[AddressKey: Bool]: [CoreV1.EndpointPort]] = [:]
        for port in ports {
            let offer = offers[port, default: [:]]
            if portsOfOffer[offer] == nil { order.append(offer) }
            portsOfOffer[offer, default: []] += port.map { [$0] } ?? []
        }
        return order.map { offer in
            let sorted = offer.sorted { $0.key < $1.key }
            return CoreV1.EndpointSubset {
                $0.addresses = sorted.filter(\.value).compactMap { addresses[$0.key] }
                $0.notReadyAddresses = sorted.filter { !$0.value }.compactMap { addresses[$0.key] }
                $0.ports = portsOfOffer[offer, default: []]
            }
        }
    }

    /// Whether at most the order of subsets and ports differs. Kubernetes sorts these by a hash of its own.
    func isReordering(of other: Self) -> Bool {
        count == other.count
            && allSatisfy { subset in
                other.contains {
                    Set($0.ports) == Set(subset.ports) && $0.addresses == subset.addresses
                        && $0.notReadyAddresses == subset.notReadyAddresses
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
