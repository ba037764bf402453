import Wire

/// Admits everything, as in Kubernetes.
struct AlwaysAdmit: OptionalPlugin, ReusablePlugin {
    func handles(_ type: MessageType) -> Bool { false }
}
