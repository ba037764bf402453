import Kubernetes
import Wire

/// What one reconcile may still create. The next reconcile creates the rest, after other objects have had their turn.
///
/// Other writes need no limit, because each changes an object that exists.
struct CreationAllowance: Sendable {
    static let countMax: Int = 2000
    /// For a key that loops. It is the burst of Kubernetes' controllers.
    static let loopCountMax: Int = 30

    var count: Int = CreationAllowance.countMax
    var bytes: Int = 16 << 20
    var pausedIdentities: Set<String> = []
    /// Whether a creation was left for the next reconcile.
    var hasPostponed: Bool = false

    /// What a pod shares with its replacement: the node of a DaemonSet's pod, or the name of a StatefulSet's.
    static func identity(of object: Message) -> String? {
        guard let pod = CoreV1.Pod(object) else { return nil }
        if pod.metadata.controllerReference?.kind == "DaemonSet" { return pod.daemonNode }
        return pod.metadata.name.isEmpty ? nil : pod.metadata.name
    }

    /// Returns whether `object` may be created now. Without one, whether any may.
    mutating func take(_ object: Message?, bytes size: Int) -> Bool {
        let isPaused: Bool = !pausedIdentities.isEmpty && pausedIdentities.contains(object.flatMap(Self.identity) ?? "")
        hasPostponed = hasPostponed || isPaused || count <= 0 || bytes <= 0
        guard !isPaused, count > 0, bytes > 0 else { return false }
        count -= object == nil ? 0 : 1
        bytes -= size
        return true
    }
}
