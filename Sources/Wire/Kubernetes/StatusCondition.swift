public import Wire

/// A condition in the status of an object.
public protocol StatusCondition: MessageView {
    var type: String { get set }
    /// `True`, `False` or `Unknown`.
    var status: String { get set }
    var reason: String { get set }
    var message: String { get set }
    var lastTransitionTime: Timestamp? { get set }
}

extension ApiextensionsV1.CustomResourceDefinitionCondition: StatusCondition {}
extension ApiregistrationV1.APIServiceCondition: StatusCondition {}
extension AppsV1.DeploymentCondition: StatusCondition {}
extension AppsV1.ReplicaSetCondition: StatusCondition {}
extension AutoscalingV2.HorizontalPodAutoscalerCondition: StatusCondition {}
extension BatchV1.JobCondition: StatusCondition {}
extension CertificatesV1.CertificateSigningRequestCondition: StatusCondition {}
extension CoreV1.NamespaceCondition: StatusCondition {}
extension CoreV1.NodeCondition: StatusCondition {}
extension CoreV1.PodCondition: StatusCondition {}
extension FlowcontrolV1.FlowSchemaCondition: StatusCondition {}
extension MetaV1.Condition: StatusCondition {}

extension StatusCondition {
    @inlinable public var isTrue: Bool { status == "True" }
}

extension Array where Element: StatusCondition {
    /// The condition of a type. If there are several, the first one counts.
    @inlinable public func find(_ type: String) -> Element? { first { $0.type == type } }

    @inlinable public func isTrue(_ type: String) -> Bool { find(type)?.isTrue ?? false }

    /// The first condition of a type that is true, even if an earlier one of that type is not. Kubernetes reads the
    /// conditions of Jobs and certificate signing requests in this way, and so do its tables.
    @inlinable public func findTrue(_ type: String) -> Element? { first { $0.type == type && $0.isTrue } }

    /// Sets the condition of a type, or adds it. The time of its last transition changes only with its status.
    ///
    /// - Returns: The index of the condition.
    @discardableResult @inlinable
    public mutating func set(
        _ type: String, _ status: String, reason: String, _ message: String, now: Timestamp
    ) -> Int {
        let index = firstIndex { $0.type == type } ?? count
        if index == count { append(Element()) }
        if self[index].status != status || self[index].lastTransitionTime == nil {
            self[index].lastTransitionTime = now.wholeSeconds
        }
        self[index].type = type
        self[index].status = status
        self[index].reason = reason
        self[index].message = message
        return index
    }

    /// Replaces the condition of the same type, or adds it. The time of the last transition stays if the status does.
    @inlinable
    public mutating func set(_ condition: Element) {
        guard let index = firstIndex(where: { $0.type == condition.type }) else { return append(condition) }
        let old = self[index]
        self[index] = condition
        if old.status == condition.status { self[index].lastTransitionTime = old.lastTransitionTime }
    }
}
