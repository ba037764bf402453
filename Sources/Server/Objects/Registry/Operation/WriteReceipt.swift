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
        var silent: Operation = operation
        silent.audit = nil
        silent.warnings = Warnings()
        silent.write.fieldValidation = .ignore
        guard let metadata = (try? decode(silent))?.metadata else { return "" }
        return metadata.name.isEmpty ? metadata.generateName + "*" : metadata.name
    }
}
