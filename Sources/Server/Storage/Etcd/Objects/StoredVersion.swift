import Kubernetes
import Wire

/// A version in which etcd may have the objects of a built-in resource.
///
/// An upgrade of Kubernetes does not write objects again, so it reads versions that it has long stopped serving.
///
/// - Source: the versions that pkg/apis/*/install/install.go registers in v1.36, and the cohabitating resources in
///   pkg/kubeapiserver/default_storage_factory_builder.go.
struct StoredVersion {
    private let apiVersion: String
    /// The type that has the fields of this version, apart from those that have moved.
    private let type: MessageType

    /// The earlier versions of kinds, by apiVersion.
    static let earlierKinds: [String: [String]] = {
        let policies = [
            "MutatingAdmissionPolicy", "MutatingAdmissionPolicyBinding", "ValidatingAdmissionPolicy",
            "ValidatingAdmissionPolicyBinding",
        ]
        let priorities = ["FlowSchema", "PriorityLevelConfiguration"]
        let roles = ["ClusterRole", "ClusterRoleBinding", "Role", "RoleBinding"]
        let devices = ["DeviceClass", "ResourceClaim", "ResourceClaimTemplate", "ResourceSlice"]
        let volumes = ["CSIStorageCapacity", "VolumeAttachment", "VolumeAttributesClass"]
        return [
            "admissionregistration.k8s.io/v1alpha1": policies,
            "admissionregistration.k8s.io/v1beta1":
                policies + ["MutatingWebhookConfiguration", "ValidatingWebhookConfiguration"],
            "apiextensions.k8s.io/v1beta1": ["CustomResourceDefinition"],
            "apiregistration.k8s.io/v1beta1": ["APIService"],
            "apps/v1beta1": ["ControllerRevision", "Deployment", "StatefulSet"],
            "apps/v1beta2": ["ControllerRevision", "DaemonSet", "Deployment", "ReplicaSet", "StatefulSet"],
            "autoscaling/v1": ["HorizontalPodAutoscaler"],
            "batch/v1beta1": ["CronJob"],
            "certificates.k8s.io/v1beta1": ["CertificateSigningRequest"],
            "coordination.k8s.io/v1beta1": ["Lease"],
            "discovery.k8s.io/v1beta1": ["EndpointSlice"],
            "events.k8s.io/v1": ["Event"],
            "events.k8s.io/v1beta1": ["Event"],
            "extensions/v1beta1": ["DaemonSet", "Deployment", "Ingress", "NetworkPolicy", "ReplicaSet"],
            "flowcontrol.apiserver.k8s.io/v1beta1": priorities,
            "flowcontrol.apiserver.k8s.io/v1beta2": priorities,
            "flowcontrol.apiserver.k8s.io/v1beta3": priorities,
            "networking.k8s.io/v1beta1": ["IPAddress", "Ingress", "IngressClass", "ServiceCIDR"],
            "node.k8s.io/v1alpha1": ["RuntimeClass"],
            "node.k8s.io/v1beta1": ["RuntimeClass"],
            "policy/v1beta1": ["PodDisruptionBudget"],
            "rbac.authorization.k8s.io/v1alpha1": roles,
            "rbac.authorization.k8s.io/v1beta1": roles,
            "resource.k8s.io/v1beta1": devices,
            "resource.k8s.io/v1beta2": devices,
            "scheduling.k8s.io/v1beta1": ["PriorityClass"],
            "storage.k8s.io/v1alpha1": volumes,
            "storage.k8s.io/v1beta1": volumes + ["CSIDriver", "CSINode", "StorageClass"],
        ]
    }()

    /// Returns nil if Kubernetes does not read such an object as one of `current`.
    init?(_ apiVersion: String, _ kind: String, of current: MessageType) {
        guard kind == current.kind,
            apiVersion == current.apiVersion || Self.earlierKinds[apiVersion]?.contains(kind) == true
        else { return nil }
        self.apiVersion = apiVersion
        type =
            apiVersion == "events.k8s.io/v1beta1"
            ? EventsV1.Event.messageType : Schema.kind(apiVersion, kind) ?? current
    }

    /// Decodes an object. One of a version that the API still serves has the type of that version.
    func object(_ protobuf: [UInt8]) throws -> Message {
        guard var moves = MovedFields(of: apiVersion) else {
            return converted(try ObjectCodec.message(protobuf, as: type))
        }
        let object = try ObjectCodec.message(try moves.apply(toProtobuf: protobuf, of: type), as: type)
        return converted(object, adding: moves.annotations)
    }

    /// As ``object(_:)``.
    func object(json: [UInt8]) throws -> Message {
        guard apiVersion != type.apiVersion else {
            return converted(try ObjectCodec.decode(json, .json, default: type).object)
        }
        var moves = MovedFields(of: apiVersion)
        var value = try Value(json: json)
        value = moves?.apply(toJSON: value, of: type) ?? value
        if case .map(var fields) = value {
            fields["apiVersion"] = .string(type.apiVersion)
            value = .map(fields)
        }
        let object = try ObjectCodec.decode(value.json, .json, default: type).object
        return converted(object, adding: moves?.annotations ?? [:])
    }

    private func converted(_ object: Message, adding annotations: [String: String] = [:]) -> Message {
        if let definition = ApiextensionsV1beta1.CustomResourceDefinition(object) {
            return ApiextensionsV1.CustomResourceDefinition(definition).tree
        }
        guard apiVersion != type.apiVersion else { return object }
        var object = EarlierMeanings.converted(object, from: apiVersion)
        if !annotations.isEmpty {
            var metadata: MetaV1.ObjectMeta = object.view(1)
            metadata.annotations.merge(annotations) { _, moved in moved }
            object[1] = metadata.value
        }
        return object
    }
}
