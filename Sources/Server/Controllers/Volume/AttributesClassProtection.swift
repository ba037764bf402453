import APIClient
import APIErrors
import Kubernetes
import Wire

/// Prevents the removal of volume attributes classes while claims or volumes use them.
public struct AttributesClassProtection: Controller {
    public static let name = "volumeattributesclass-protection-controller"

    private let loop: ControllerLoop
    private let writer: Writer
    private let classes: Informer
    private let users: [Informer]

    /// Claims and volumes, by the classes that they have, had or shall get.
    private static let byClass = ObjectIndex("volume-attributes-class") { object in
        let names: [String?]
        if let claim = CoreV1.PersistentVolumeClaim(object) {
            names = [
                claim.spec.volumeAttributesClassName, claim.status.currentVolumeAttributesClassName,
                claim.status.modifyVolumeStatus?.targetVolumeAttributesClassName,
            ]
        } else {
            names = [CoreV1.PersistentVolume(object)?.spec.volumeAttributesClassName]
        }
        return Set(names.compactMap { $0 }.filter { !$0.isEmpty }).sorted()
    }

    public init(_ context: ControllerContext) {
        loop = ControllerLoop(context)
        writer = Writer(context)
        classes = context.informers.informer(StorageV1.VolumeAttributesClass.messageType)
        users = [CoreV1.PersistentVolumeClaim.messageType, CoreV1.PersistentVolume.messageType].map {
            context.informers.informer($0, Self.byClass)
        }
        loop.reconciles(classes) { $0.new.map(Protection.attributesClass.needsReconcile) == true }
    }

    public func run() async {
        await loop.run { key throws(APIError) in
            guard let object = classes.object(key) else { return nil }
            let isUsed = object.objectMeta.isBeingDeleted && users.contains { $0.count(Self.byClass, key.name) > 0 }
            try await writer.perform(Protection.attributesClass.reconcile(object, isUsed: isUsed))
            return nil
        }
    }
}
