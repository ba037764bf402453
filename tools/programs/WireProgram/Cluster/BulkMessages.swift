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

    /// - Parameters:
    ///   - writes: All have the same field manager.
    ///   - deliveryID: The same for all attempts of the writes.
    ///   - resources: The resource of each patch and delete, by its ID.
    static func batch(
        _ writes: [Cluster.Write], _ settings: WriteSettings, deliveryID: String, resources: [Int: String]
    ) -> [UInt8] {
        var batch = FieldWriter()
        for write in writes {
            batch.addMessage(2) { operation in
                operation.add(1, UInt64(write.id))
                if let resource = resources[write.id] {
                    operation.addMessage(2) { addTarget(write.manifest.identity, resource, to: &$0) }
                }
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
                    operation.addMessage(12) { message in
                        message.add(1, UInt64(patch.kind == .strategic ? 3 : patch.kind == .json ? 2 : 1))
                        message.add(2, patch.body)
                    }
                case .delete(let deletion):
                    operation.addMessage(14) { message in
                        message.add(1, deletion.uid(of: write.manifest) ?? "")
                        message.add(3, deletion.propagation.rawValue)
                        guard let seconds = deletion.gracePeriodSeconds else { return }
                        message.add(4, UInt64(seconds))
                        // The writer leaves out a zero, which a member of a oneof needs.
                        if seconds == 0 { ([4 << 3, 0] as [UInt8]).withRawSpan { message.add(encoded: $0) } }
                    }
                }
            }
        }
        if settings.returnsMetadata {
            batch.add(4, UInt64(2))  // JSON
            batch.add(5, UInt64(3))  // whole objects
        }
        batch.addMessage(3) { $0.add(3, settings.namespace) }
        batch.add(6, settings.isAtomic)
        batch.add(7, writes.contains { !$0.mayOverlap })
        batch.add(8, writes.first?.fieldManager ?? settings.fieldManager)
        batch.add(9, settings.fieldValidation.parameter)
        batch.add(10, settings.isDryRun)
        batch.add(11, settings.runID)
        batch.add(12, true)  // nobody resumes the run
        // A create has the mark of its run, and a delete has none.
        let needsDelivery: Bool = writes.contains { write in
            if case .delete = write.action { false } else { write.action != .create }
        }
        if settings.isAtomic || needsDelivery { batch.add(13, deliveryID) }
        return batch.bytes
    }

    private static func addTarget(_ identity: ObjectIdentity, _ resource: String, to target: inout FieldWriter) {
        target.add(1, identity.apiVersion)
        target.add(2, resource)
        target.add(3, identity.namespace)
        target.add(4, identity.name)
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

    /// A request for whole objects in JSON. A target without a name selects all objects of its resource.
    static func readRequest(_ targets: [(resource: APIResource, namespace: String, name: String)], selector: String)
        -> [UInt8]
    {
        var request = FieldWriter()
        for (resource, namespace, name) in targets {
            var identity: ObjectIdentity = resource.identity
            identity.namespace = resource.isNamespaced ? namespace : ""
            identity.name = name
            request.addMessage(1) { selection in
                selection.addMessage(1) { addTarget(identity, resource.name, to: &$0) }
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
