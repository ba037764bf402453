internal import Wire

extension CoreV1.NodeStatus {
    public var readyCondition: CoreV1.NodeCondition? { conditions.find("Ready") }
}

extension CoreV1.Node {
    /// Simulated nodes register with this annotation, and the value `true`.
    public static let simulatedAnnotation: String = "simulated.martlet.dev/node"

    public var isSimulated: Bool { metadata.annotation(Self.simulatedAnnotation) == "true" }

    public var isReady: Bool { status.readyCondition?.isTrue ?? false }
}
