import APIClient
import APIErrors
import Kubernetes
import Wire

/// Prevents the removal of persistent volumes while claims are bound to them.
public struct VolumeProtection: Controller {
    public static let name = "pv-protection-controller"

    private let loop: ControllerLoop
    private let writer: Writer
    private let volumes: Informer

    public init(_ context: ControllerContext) {
        loop = ControllerLoop(context)
        writer = Writer(context)
        volumes = context.informers.informer(CoreV1.PersistentVolume.messageType)
        loop.reconciles(volumes) { $0.new.map(Protection.volume.needsReconcile) == true }
    }

    public func run() async {
        await loop.run { key throws(APIError) in
            guard let volume = volumes.view(CoreV1.PersistentVolume.self, key) else { return nil }
            try await writer.perform(Self.writes(volume))
            return nil
        }
    }

    static func writes(_ volume: CoreV1.PersistentVolume) -> [Write] {
        Protection.volume.reconcile(volume.tree, isUsed: volume.status.phase == "Bound")
    }
}
