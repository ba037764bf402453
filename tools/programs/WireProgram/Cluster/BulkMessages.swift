import APIClient
import APIErrors
import CommandSupport
import GRPC
import KubeClient
import Kubernetes
import Manifests
import OfflineValidation
import Transport
import Wire

/// The messages of `proto/martlet/bulk/v1/bulk.proto` that this tool sends and receives.
enum BulkMessages {
    private static let unknownEffect: UInt64 = 3

    /// - Parameter resources: The resource of each kind that is patched.
    static func batch(_ writes: [Cluster.Write], _ settings: WriteSettings, resources: [ObjectIdentity: String])
        -> [UInt8]
    {
        var batch = FieldWriter()
        for write in writes {
            let identity = write.manifest.identity
            batch.addMessage(2) { operation in
                operation.add(1, UInt64(write.id))
                switch write.action {
                case .read: preconditionFailure("a batch has no reads")
                case .create:
                    operation.addMessage(10) { create in
                        create.add(1, write.manifest.bytes)
                        create.add(2, "\(settings.runID)/\(write.id)")
                    }
                case .apply(let force):
                    operation.addMessage(13) { apply in
                        apply.add(1, write.manifest.bytes)
                        apply.add(2, force)
                    }
                case .patch(let patch):
                    operation.addMessage(2) { target in
                        target.add(1, identity.apiVersion)
                        target.add(2, resources[identity.ofKind] ?? "")
                        target.add(3, identity.namespace)
                        target.add(4, identity.name)
                    }
                    operation.addMessage(12) { $0.add(2, patch) }
                }
            }
        }
        if settings.returnsMetadata {
            batch.add(4, UInt64(2))  // JSON
            batch.add(5, UInt64(3))  // whole objects
        }
        batch.addMessage(3) { $0.add(3, settings.namespace) }
        batch.add(6, settings.isAtomic)
        batch.add(8, settings.fieldManager)
        batch.add(9, settings.fieldValidation.parameter)
        batch.add(10, settings.isDryRun)
        batch.add(11, settings.runID)
        batch.add(12, true)  // nobody resumes the run
        return batch.bytes
    }

    static func outcomes(_ result: [UInt8]) throws(FieldReader.Failure) -> [WriteOutcome] {
        var (reader, outcomes) = (FieldReader(result), [WriteOutcome]())
        while let field = try reader.next() {
            guard field.number == 2 else { continue }
            var (inner, outcome) = (try reader.message(field), WriteOutcome())
            var effect: UInt64 = 0
            while let field = try inner.next() {
                switch field.number {
                case 1: outcome.id = Int(clamping: try inner.number(field))
                case 2: outcome.code = Int(clamping: try inner.number(field))
                case 3: outcome.reason = try inner.text(field)
                case 4: outcome.message = try inner.text(field)
                case 5: outcome.add(try details(inStatus: inner.array(field)))
                case 6: outcome.retryAfterSeconds = Int(clamping: try inner.number(field))
                case 12:
                    let object = try inner.array(field)
                    do { try outcome.add(object: object) } catch { throw FieldReader.Failure("\(error)") }
                case 13: outcome.warnings.append(try inner.text(field))
                case 14: effect = try inner.number(field)
                default: break
                }
            }
            if effect == 0 {
                outcome.inferEffect(isRepeatable: true)
            } else {
                outcome.isUnknown = effect == unknownEffect
            }
            outcomes.append(outcome)
        }
        return outcomes
    }

    private static func details(inStatus bytes: [UInt8]) throws(FieldReader.Failure) -> APIError.Details? {
        do {
            let status = try ObjectCodec.message(bytes, as: MetaV1.Status.messageType)
            return APIError(MetaV1.Status(unchecked: status)).details
        } catch { throw FieldReader.Failure("\(error)") }
    }

    /// A request for whole objects in JSON.
    static func readRequest(_ resources: [APIResource], namespace: String, selector: String) -> [UInt8] {
        var request = FieldWriter()
        for resource in resources {
            request.addMessage(1) { selection in
                selection.addMessage(1) { target in
                    target.add(1, resource.apiVersion)
                    target.add(2, resource.name)
                    if resource.isNamespaced { target.add(3, namespace) }
                }
                selection.add(3, selector)
            }
        }
        request.add(2, UInt64(2))  // JSON
        request.add(3, UInt64(3))  // whole objects
        return request.bytes
    }

    /// Returns the objects of a result, each with the index of its resource in the request.
    static func objects(_ result: [UInt8]) throws(FieldReader.Failure) -> [(selection: Int, json: [UInt8])] {
        var reader = FieldReader(result)
        var objects: [(selection: Int, json: [UInt8])] = []
        while let field = try reader.next() {
            guard field.number == 1 else { continue }
            var inner = try reader.message(field)
            var object: (selection: Int, json: [UInt8]) = (0, [])
            while let field = try inner.next() {
                if field.number == 1 { object.selection = Int(UInt16(clamping: try inner.number(field))) }
                if field.number == 6 { object.json = try inner.array(field) }
            }
            objects.append(object)
        }
        return objects
    }
}

extension GRPCClientCall {
    /// Begins a call of the cluster of a kubeconfig file.
    static func begin(_ method: String, kubeconfig config: Kubeconfig) async throws -> GRPCClientCall {
        let configuration = try await config.currentConfiguration()
        do {
            return try await GRPCClientCall(
                configuration,
                method: "/martlet.bulk.v1.Bulk/\(method)", userAgent: Cluster.userAgent)
        } catch { throw CommandError(.unavailable, "\(config.host):\(config.port): \(error.message)") }
    }
}
