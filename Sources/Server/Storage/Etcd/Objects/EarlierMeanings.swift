import Kubernetes
import Wire

/// What the same value, or an absent one, means in an earlier version of the API.
///
/// - Source: conversion.go and defaults.go of each version in pkg/apis.
enum EarlierMeanings {
    /// Returns an object that means the same in the present version.
    ///
    /// - Parameter object: Has the present type, and the values of `apiVersion`.
    static func converted(_ object: Message, from apiVersion: String) -> Message {
        var object = object
        switch apiVersion {
        case "admissionregistration.k8s.io/v1beta1": convertWebhooks(&object)
        case "apps/v1beta1", "extensions/v1beta1", "networking.k8s.io/v1beta1":
            convertWorkload(&object, isExtension: apiVersion == "extensions/v1beta1")
            change(&object, convertIngress)
        case "certificates.k8s.io/v1beta1": change(&object, convertRequest)
        case "discovery.k8s.io/v1beta1": change(&object, convertEndpoints)
        case "policy/v1beta1": change(&object, convertBudget)
        case "rbac.authorization.k8s.io/v1alpha1":
            change(&object) { (binding: inout RbacV1.RoleBinding) in binding.subjects = binding.subjects.map(subject) }
            change(&object) { (binding: inout RbacV1.ClusterRoleBinding) in
                binding.subjects = binding.subjects.map(subject)
            }
        case "resource.k8s.io/v1beta1": change(&object, convertSlice)
        default: change(&object, convertPriorityLevel)
        }
        return object
    }

    /// Changes the object if it is of this kind.
    private static func change<Kind: MessageView>(_ object: inout Message, _ body: (inout Kind) -> Void) {
        guard var view = Kind(object) else { return }
        body(&view)
        object = view.tree
    }

    private static func convertWebhooks(_ object: inout Message) {
        guard case .list(let webhooks)? = object["webhooks"] else { return }
        let defaults: [String: Value] = [
            "failurePolicy": .string("Ignore"), "matchPolicy": .string("Exact"), "sideEffects": .string("Unknown"),
            "timeoutSeconds": .int(30), "admissionReviewVersions": .list([.string("v1beta1")]),
        ]
        object["webhooks"] = .list(
            webhooks.map { value in
                guard case .message(var webhook) = value else { return value }
                for (name, value) in defaults where webhook[name] == nil { webhook[name] = value }
                return .message(webhook)
            })
    }

    private static func convertWorkload(_ object: inout Message, isExtension: Bool) {
        let never = Int(Int32.max)
        change(&object) { (deployment: inout AppsV1.Deployment) in
            if deployment.spec.revisionHistoryLimit == nil {
                deployment.spec.revisionHistoryLimit = isExtension ? never : 2
            }
            if isExtension, deployment.spec.progressDeadlineSeconds == nil {
                deployment.spec.progressDeadlineSeconds = never
            }
        }
        change(&object) { (set: inout AppsV1.DaemonSet) in
            if set.spec.updateStrategy.type.isEmpty { set.spec.updateStrategy.type = "OnDelete" }
        }
        change(&object) { (set: inout AppsV1.StatefulSet) in
            if set.spec.updateStrategy.type.isEmpty { set.spec.updateStrategy.type = "OnDelete" }
        }
    }

    private static func convertIngress(_ ingress: inout NetworkingV1.Ingress) {
        ingress.spec.rules = ingress.spec.rules.map { rule in
            guard let paths = rule.ingressRuleValue.http?.paths else { return rule }
            var rule = rule
            rule.ingressRuleValue.http?.paths = paths.map { path in
                var path = path
                if path.pathType == nil { path.pathType = "ImplementationSpecific" }
                return path
            }
            return rule
        }
    }

    private static func convertRequest(_ request: inout CertificatesV1.CertificateSigningRequest) {
        request.status.conditions = request.status.conditions.map { condition in
            var condition = condition
            if condition.status.isEmpty { condition.status = "True" }
            return condition
        }
    }

    private static func convertEndpoints(_ slice: inout DiscoveryV1.EndpointSlice) {
        slice.endpoints = slice.endpoints.map { endpoint in
            var endpoint = endpoint
            var topology = endpoint.deprecatedTopology
            endpoint.zone = topology.removeValue(forKey: "topology.kubernetes.io/zone")
            if topology["kubernetes.io/hostname"] == endpoint.nodeName { topology["kubernetes.io/hostname"] = nil }
            endpoint.deprecatedTopology = topology
            return endpoint
        }
    }

    /// An empty selector matches no pod in v1beta1, and all pods in v1. A label that no pod has expresses the other case.
    private static func convertBudget(_ budget: inout PolicyV1.PodDisruptionBudget) {
        guard var selector = budget.spec.selector else { return }
        let label = "pdb.kubernetes.io/deprecated-v1beta1-empty-selector-match"
        if selector.matchLabels.isEmpty, selector.matchExpressions.isEmpty {
            selector.matchExpressions = [
                MetaV1.LabelSelectorRequirement {
                    $0.key = label
                    $0.operator = "Exists"
                }
            ]
        } else {
            selector.matchExpressions.removeAll { $0.key == label }
        }
        budget.spec.selector = selector
    }

    /// - Parameter earlier: Has an apiVersion in place of the group.
    private static func subject(_ earlier: RbacV1.Subject) -> RbacV1.Subject {
        var subject = earlier
        switch subject.kind {
        case "ServiceAccount": subject.apiGroup = ""
        case "User", "Group": subject.apiGroup = "rbac.authorization.k8s.io"
        default: subject.apiGroup = earlier.apiGroup.split(separator: "/").dropLast().joined()
        }
        if subject.kind == "User", subject.name == "*" {
            subject.kind = "Group"
            subject.name = "system:authenticated"
        }
        return subject
    }

    private static func convertSlice(_ slice: inout ResourceV1.ResourceSlice) {
        if slice.spec.nodeName == "" { slice.spec.nodeName = nil }
        if slice.spec.allNodes == false { slice.spec.allNodes = nil }
    }

    /// No shares mean the default, unless an annotation says otherwise.
    private static func convertPriorityLevel(_ level: inout FlowcontrolV1.PriorityLevelConfiguration) {
        let key = "flowcontrol.k8s.io/v1beta3-preserve-zero-concurrency-shares"
        let keepsZero = level.metadata.annotations.removeValue(forKey: key) != nil
        guard level.spec.limited?.nominalConcurrencyShares ?? 0 == 0 else { return }
        level.spec.limited?.nominalConcurrencyShares = keepsZero ? 0 : nil
    }
}
