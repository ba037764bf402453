public import Kubernetes
public import Wire

/// The data of a request that the rules need besides the object. The rules have no clock and no randomness.
public struct ValidationContext: Sendable {
    /// The caller, for kinds that record it.
    public struct Requester: Hashable, Sendable {
        public var name: String
        public var uid: String
        public var groups: [String]
        public var extra: [String: [String]]

        public init(
            name: String = "", uid: String = "", groups: [String] = [],
            extra: [String: [String]] = [:]
        ) {
            self.name = name
            self.uid = uid
            self.groups = groups
            self.extra = extra
        }
    }

    public var now: Timestamp
    /// The UID of a new object.
    public var uid: String
    public var requester: Requester
    /// The node ports that a service may request.
    public var nodePorts: ClosedRange<Int>
    /// The families of the cluster's addresses for services, `IPv4` and `IPv6`. The first one is the default.
    public var serviceFamilies = ["IPv4"]
    /// Whether a time zone with this name exists. The caller reads the files, since rules are pure.
    public var isTimeZone: @Sendable (String) -> Bool
    /// Returns why the signature of a PEM certificate request is wrong; nil if it is right.
    public var signatureProblem: @Sendable ([UInt8]) -> String?
    /// The parts of the API that are switched on. Fields that belong to others are not checked.
    public var optionalAPIs = OptionalAPIs()
    /// The fields of features that are off.
    public var disabledFields = DisabledFields.standard
    /// Whether a new object had no labels before its defaults were applied.
    public var isSentWithoutLabels = false
    /// What decoding has removed from the body.
    public var sent: SentDetails = SentDetails()

    public init(
        now: Timestamp, uid: String = "", requester: Requester = Requester(),
        nodePorts: ClosedRange<Int> = CoreV1.ServicePort.standardNodePorts,
        isTimeZone: @escaping @Sendable (String) -> Bool = { $0 == "UTC" },
        signatureProblem: @escaping @Sendable ([UInt8]) -> String? = { _ in nil }
    ) {
        self.now = now
        self.uid = uid
        self.requester = requester
        self.nodePorts = nodePorts
        self.isTimeZone = isTimeZone
        self.signatureProblem = signatureProblem
    }
}
