import Kubernetes
import StoreCore
import Wire

extension Registry {
    /// Refuses writes that increase the size of a store over its quota. Leases are exempt, because they show which
    /// nodes and components are alive. Objects that are being deleted are exempt, so that their deletion can complete.
    ///
    /// - Throws: ``StoreError/noSpace``, and errors of reads.
    func checkQuota(_ key: [UInt8], _ object: [UInt8]) throws(StoreError) {
        guard storage.isOverQuota, layout.collectionName(of: key) != Self.leases,
            try storage.get(key).map({ $0.valueBytes < object.count }) ?? true
        else { return }
        do throws(ProtobufError) {
            if try ObjectHeader(object).isBeingDeleted { return }
        } catch {
            // Bytes without a valid header are not being deleted.
        }
        throw .noSpace
    }

    private static let leases = Array("coordination.k8s.io/leases".utf8)
}
