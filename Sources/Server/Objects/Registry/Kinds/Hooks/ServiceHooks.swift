import APIErrors
import Kubernetes
import Wire

struct ServiceHooks: KindHooks {
    /// Allocates cluster IPs and node ports.
    func reserve(
        for object: inout Message, replacing old: Message?, _ operation: Operation, _ registry: Registry
    ) throws(APIError) -> Reservation? {
        // Checked before the allocation, in which the existing service's own address would be a conflict.
        if old == nil { try registry.checkIsFree(object.metadata.name, operation) }
        let addresses = registry.addresses
        let allocation = try addresses.allocate(&object, old: old)
        let claims = allocation.names
        guard !claims.isEmpty else { return nil }
        return Reservation(claims: claims, seen: allocation.seen) { addresses.release(allocation) }
    }

    func claims(of object: Message) -> [String] { ServiceAddresses.Allocation(of: object).names }
}
