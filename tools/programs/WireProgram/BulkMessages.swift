import GRPC
import KubeClient
import Transport

/// The messages of `proto/martlet/bulk/v1/bulk.proto` that this tool sends and receives.
enum BulkMessages {
    /// A batch that creates or applies objects. The IDs of its operations are indices in the caller's list.
    static func batch(
        _ objects: [(id: Int, object: [UInt8])], namespace: String, applies: Bool, isAtomic: Bool,
        waitsForAllBefore: Bool
    ) -> [UInt8] {
        var batch = FieldWriter()
        for (id, object) in objects {
            batch.addMessage(2) { operation in
                operation.add(1, UInt64(id))
                operation.addMessage(applies ? 13 : 10) { action in
                    action.add(1, object)
                    if applies { action.add(2, true) }
                }
            }
        }
        batch.addMessage(3) { $0.add(3, namespace) }
        batch.add(6, isAtomic)
        batch.add(7, waitsForAllBefore)
        batch.add(8, "martlet-wire")
        return batch.bytes
    }

    struct Outcome: Sendable {
        var id = 0
        var code = 0
        var message = ""
        var retryAfterSeconds = 0

        var isSuccess: Bool { (200..<300).contains(code) }
    }

    static func outcomes(_ result: [UInt8]) throws(FieldReader.Failure) -> [Outcome] {
        var (reader, outcomes) = (FieldReader(result), [Outcome]())
        while let field = try reader.next() {
            guard field.number == 2 else { continue }
            var (inner, outcome) = (try reader.message(field), Outcome())
            while let field = try inner.next() {
                switch field.number {
                case 1: outcome.id = Int(try inner.number(field))
                case 2: outcome.code = Int(try inner.number(field))
                case 4: outcome.message = try inner.text(field)
                case 6: outcome.retryAfterSeconds = Int(try inner.number(field))
                default: break
                }
            }
            outcomes.append(outcome)
        }
        return outcomes
    }
}

extension GRPCClientCall {
    /// Begins a call of the cluster of a kubeconfig file.
    static func begin(_ method: String, kubeconfig config: Kubeconfig) async throws -> GRPCClientCall {
        let configuration = try await config.currentConfiguration()
        do {
            return try await GRPCClientCall(
                configuration,
                method: "/martlet.bulk.v1.Bulk/\(method)", userAgent: "martlet-wire")
        } catch { throw Failure(.unavailable, "\(config.host):\(config.port): \(error.message)") }
    }
}
