import APIErrors
import Authentication
import Kubernetes
import Wire

extension AdmissionRequest {
    /// The name of the operation in webhooks' rules.
    var operationName: String { verb.rawValue }

    /// Returns the body of the AdmissionReview for this request.
    ///
    /// - Parameter type: The resource's kind in the version that the webhook supports.
    /// - Throws: If the objects cannot be converted to that version.
    func review(
        uid: String, as type: MessageType, _ version: AdmissionReviewVersion
    ) async throws(APIError) -> [UInt8] {
        var new: Message?
        var before: Message?
        if verb != .delete { new = try await converted(object, to: type) }
        if let old { before = try await converted(old, to: type) }
        return review(uid: uid, of: new, replacing: before, as: type, version)
    }

    private func review(
        uid: String, of new: Message?, replacing before: Message?, as type: MessageType,
        _ version: AdmissionReviewVersion
    ) -> [UInt8] {
        var request = description(of: (new ?? before)?.type ?? operation.bodyType, as: type)
        request.uid = uid
        request.object = new.map { RawJSON(bytes: ObjectCodec.encode($0, .json)) }
        request.oldObject = before.map { RawJSON(bytes: ObjectCodec.encode($0, .json)) }
        let review = AdmissionV1.AdmissionReview { $0.request = request }
        return ObjectCodec.encode(
            review.tree, .json, apiVersion: "admission.k8s.io/\(version.rawValue)")
    }

    /// Returns the AdmissionRequest without its objects.
    ///
    /// - Parameters:
    ///   - kind: The kind of the objects in the request.
    ///   - type: The resource's kind in the matched version.
    func description(of kind: MessageType, as type: MessageType) -> AdmissionV1.AdmissionRequest {
        AdmissionV1.AdmissionRequest {
            $0.kind = .init(kind)
            $0.resource = .init(type)
            $0.subResource = shownSubresource
            $0.requestKind = .init(
                origin.isScale ? AutoscalingV1.Scale.messageType : operation.bodyType)
            $0.requestResource = .init(operation.servedType)
            $0.requestSubResource = shownSubresource
            let name: String = operation.name ?? object.metadata.name
            $0.name = if case .collection = origin { "" } else { name }
            $0.namespace = isOfNamespace ? name : namespace
            $0.operation = operationName
            $0.userInfo = AuthenticationV1.UserInfo {
                $0.username = operation.caller.name
                $0.uid = operation.caller.uid
                $0.groups = operation.caller.groups
                $0.extra = operation.caller.extra
            }
            $0.dryRun = operation.write.isDryRun
            $0.options = options.map {
                RawJSON(bytes: ObjectCodec.encode($0, .json, apiVersion: "meta.k8s.io/v1"))
            }
        }
    }

    /// The subresource in the AdmissionRequest; empty if there is none.
    var shownSubresource: String { plan.write.shownSubresource }

    /// Whether the object of the request is a namespace.
    var isOfNamespace: Bool { operation.type === Registry.namespaceType }

    /// The request's parameters as Kubernetes' options message; nil for a connection.
    private var options: Message? {
        let write = operation.write
        let dryRun = write.isDryRun ? ["All"] : []
        // Applying requires a name.
        let manager = write.patch == .apply ? write.fieldManager : write.namedFieldManager
        switch verb {
        case .create:
            return MetaV1.CreateOptions {
                $0.dryRun = dryRun
                $0.fieldManager = manager
                $0.fieldValidation = write.namedFieldValidation
            }.tree
        case .update:
            return MetaV1.UpdateOptions {
                $0.dryRun = dryRun
                $0.fieldManager = manager
                $0.fieldValidation = write.namedFieldValidation
            }.tree
        case .delete:
            return MetaV1.DeleteOptions {
                $0.dryRun = dryRun
                $0.gracePeriodSeconds = write.delete.gracePeriodSeconds
                $0.propagationPolicy = write.delete.propagation?.rawValue
                let (uid, version) =
                    (write.delete.preconditionUID, write.delete.preconditionResourceVersion)
                guard uid != nil || version != nil else { return }
                $0.preconditions = MetaV1.Preconditions {
                    $0.uid = uid
                    $0.resourceVersion = version
                }
            }.tree
        case .connect: return nil
        }
    }
}

extension MetaV1.GroupVersionKind {
    fileprivate init(_ type: MessageType) {
        self.init {
            $0.group = type.group
            $0.version = type.version
            $0.kind = type.kind
        }
    }
}

extension MetaV1.GroupVersionResource {
    fileprivate init(_ type: MessageType) {
        self.init {
            $0.group = type.group
            $0.version = type.version
            $0.resource = type.resource?.name ?? ""
        }
    }
}
