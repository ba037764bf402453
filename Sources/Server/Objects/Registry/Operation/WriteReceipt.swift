import APIErrors
import Kubernetes
package import StoreCore
import Synchronization
import Wire

/// Learns the revisions that an operation writes. Only the operations of test clusters have one.
package final class WriteReceipt: Sendable {
    private let written: Atomic<Bool> = Atomic(false)
    private let receive: @Sendable (Revision) -> Void

    package init(_ receive: @escaping @Sendable (Revision) -> Void) { self.receive = receive }

    package var hasWritten: Bool { written.load(ordering: .relaxed) }

    package func add(_ revision: Revision) {
        written.store(true, ordering: .relaxed)
        receive(revision)
    }
}

extension Registry {
    /// The name in the body of a create, or its `generateName` with an asterisk. Empty if the body cannot be decoded.
    package func sentName(in operation: Operation) -> String {
        guard let metadata = sentObject(in: operation)?.metadata else { return "" }
        return metadata.name.isEmpty ? metadata.generateName + "*" : metadata.name
    }

    /// Whether a write is known to fit the stored object. One from a stale cache does not, and a patch does not tell.
    package func isCurrent(_ operation: Operation, name: String) -> Bool {
        // Reviews are not stored.
        guard operation.resource.verbs.contains("list"), !name.isEmpty else { return false }
        do throws(APIError) {
            guard let stored = try find(operation, name: name) else {
                return operation.verb == .create && operation.subresource == nil
            }
            if operation.verb == .delete { return try !stored.isBeingDeleted() }
            guard operation.verb == .update, let sent = sentObject(in: operation) else { return false }
            return Int64(sent.metadata.resourceVersion) == stored.revision.number
        } catch {
            // Nothing is known about an object that cannot be read.
            return false
        }
    }

    private func sentObject(in operation: Operation) -> Message? {
        var silent: Operation = operation
        silent.audit = nil
        silent.warnings = Warnings()
        silent.write.fieldValidation = .ignore
        return try? decode(silent)
    }
}
