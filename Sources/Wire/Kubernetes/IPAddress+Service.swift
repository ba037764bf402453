import Wire

extension NetworkingV1.IPAddress {
    private static let managerLabel: String = "ipaddress.kubernetes.io/managed-by"
    private static let manager: String = "ipallocator.k8s.io"

    /// The object that records a cluster IP.
    ///
    /// - Source: NewIPAllocator in pkg/registry/core/service/ipallocator.
    public init(_ address: String, of service: CoreV1.Service, _ metadata: MetaV1.ObjectMeta = MetaV1.ObjectMeta()) {
        self.init {
            $0.metadata = metadata
            $0.metadata.name = address
            $0.metadata.labels = [
                "ipaddress.kubernetes.io/ip-family": address.contains(":") ? "IPv6" : "IPv4",
                Self.managerLabel: Self.manager,
            ]
            $0.spec.parentRef = .init {
                $0.resource = "services"
                $0.namespace = service.metadata.namespace
                $0.name = service.metadata.name
            }
        }
    }

    /// Whether an API server has created it.
    public var isOfAllocator: Bool { metadata.labels[Self.managerLabel] == Self.manager }
}
