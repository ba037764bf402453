import Wire

/// Admits everything, as in Kubernetes.
struct AlwaysAdmit: OptionalPlugin {
    func handles(_ type: MessageType) -> Bool { false }
}
