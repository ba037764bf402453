/// What a claim asks for. Equal for the claims that are made from one template.
public struct DeviceClaimSpec: Hashable, Sendable {
    public var requests: [DeviceRequest]
    public var constraints: [DeviceConstraint]

    public init(requests: [DeviceRequest], constraints: [DeviceConstraint] = []) {
        (self.requests, self.constraints) = (requests, constraints)
    }
}

public struct DeviceRequest: Hashable, Sendable {
    /// One way to satisfy a request.
    public struct Choice: Hashable, Sendable {
        /// Empty for the only one.
        public var name: String
        public var deviceClass: String
        /// Expressions that must all select a device, in addition to those of the class.
        public var selectors: [String]
        /// nil for all devices that match.
        public var count: Int?
        /// Whether it gets devices that others use.
        public var isAdmin = false
        public var tolerations: [DeviceToleration] = []
        /// What it needs of the capacity of each device.
        public var capacity: [String: DeviceAmount] = [:]

        public init(name: String = "", deviceClass: String, selectors: [String] = [], count: Int? = 1) {
            (self.name, self.deviceClass, self.selectors, self.count) = (name, deviceClass, selectors, count)
        }
    }

    public var name: String
    /// The best comes first.
    public var choices: [Choice]

    public init(_ name: String, _ choices: [Choice]) { (self.name, self.choices) = (name, choices) }

    /// Whether a result names its choice, and the order of the choices counts for the scores of nodes.
    var isPrioritized: Bool { choices.first?.name.isEmpty == false }
}

/// A condition on an attribute of several devices.
public struct DeviceConstraint: Hashable, Sendable {
    public enum Comparison: Hashable, Sendable { case same, distinct }

    public var comparison: Comparison
    /// The name of the attribute with its domain.
    public var attribute: String
    /// Names of requests, or of their choices: `gpu`, `gpu/large`. Empty for all.
    public var requests: Set<String>

    public init(_ comparison: Comparison, _ attribute: String, requests: Set<String> = []) {
        (self.comparison, self.attribute, self.requests) = (comparison, attribute, requests)
    }

    func concerns(_ request: String, _ choice: String) -> Bool {
        requests.isEmpty || requests.contains(request) || !choice.isEmpty && requests.contains("\(request)/\(choice)")
    }
}

/// A named set of devices, and the resource that containers may ask for to get one.
public struct DeviceClassDescription: Hashable, Sendable {
    public var selectors: [String]
    /// A name such as `example.com/gpu`; nil for none.
    public var extendedResource: String?
    public var createdAtSeconds: Int64

    public init(selectors: [String] = [], extendedResource: String? = nil, createdAtSeconds: Int64 = 0) {
        (self.selectors, self.extendedResource) = (selectors, extendedResource)
        self.createdAtSeconds = createdAtSeconds
    }
}
