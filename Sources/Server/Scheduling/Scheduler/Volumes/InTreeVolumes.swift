import Kubernetes
import SchedulerEngine
import Wire

// Volumes that Kubernetes itself once attached belong to the CSI drivers that replaced its plugins.

extension AttachedVolume {
    /// Plugins whose volumes count against the limits of their drivers.
    private static let limitedPlugins: Set<String> = [
        "kubernetes.io/aws-ebs", "kubernetes.io/gce-pd", "kubernetes.io/azure-disk", "kubernetes.io/cinder",
        "kubernetes.io/portworx-volume",
    ]

    /// The driver that makes the volumes of a provisioner.
    static func driver(of provisioner: String) -> String {
        let driver = limitedPlugins.contains(provisioner) ? CSIMigration.driver(inPlaceOf: provisioner) : nil
        return driver ?? provisioner
    }

    /// - Returns: nil for volumes that no CSI driver attaches.
    init?(_ volume: CoreV1.PersistentVolume) {
        guard let volume = volume.csiVolume, volume.plugin.map(Self.limitedPlugins.contains) ?? true else { return nil }
        self.init(driver: volume.driver, handle: volume.handle)
    }

    /// A disk that a pod names itself.
    init?(_ source: CoreV1.VolumeSource) {
        guard let disk = source.migrated(name: "", inNamespace: "")?.csiVolume,
            Self.limitedPlugins.contains(where: { CSIMigration.driver(inPlaceOf: $0) == disk.driver })
        else { return nil }
        self.init(driver: disk.driver, handle: disk.handle)
    }
}
