import Manifests
import Wire

extension CreationOrder {
    /// Returns the indices of the objects of each stage, in order.
    ///
    /// A quota, an admission policy or a webhook applies to what is listed after it. So it goes as early as it can
    /// without overtaking an object. The objects of an export have been admitted before, and are only sorted by kind.
    static func stages(of indices: [Int], in manifests: [Manifest], _ settings: WriteSettings) -> [[Int]] {
        let services = Set(
            manifests.lazy.map(\.identity).filter { $0.qualifiedKind == "Service" }
                .map { [$0.namespace.isEmpty ? settings.namespace : $0.namespace, $0.name] })
        var stages: [CreationOrder: [Int]] = [:]
        var latest = CreationOrder.namespaces
        for index in indices {
            let manifest = manifests[index]
            var order = CreationOrder(of: manifest.identity)
            if manifest.identity.qualifiedKind == "ResourceQuota", settings.isAtomic || !manifest.isExported {
                order = max(latest, .volumes)
            } else if manifest.identity.group == "admissionregistration.k8s.io", !manifest.isExported,
                !manifest.callsTooEarly(services)
            {
                order = latest
            }
            if order <= .others { latest = max(latest, order) }
            stages[order, default: []].append(index)
        }
        return stages.sorted { $0.key < $1.key }.map(\.value)
    }
}

extension Manifest {
    fileprivate var isExported: Bool { content?.text("metadata", "uid").isEmpty == false }

    /// Whether it has a webhook that could reject the next objects, because its Service is new and has no pods yet.
    /// A webhook for pods alone cannot, since controllers try their pods again.
    ///
    /// - Parameter services: The namespace and the name of each Service that is created with it.
    fileprivate func callsTooEarly(_ services: Set<[String]>) -> Bool {
        (content?[at: "webhooks"]?.asList ?? []).contains { webhook in
            let service = webhook.asMap?.map("clientConfig", "service")
            let resources = webhook.items("rules").flatMap { $0.items("resources") }
            return services.contains([service?.text("namespace") ?? "", service?.text("name") ?? ""])
                && (resources.isEmpty || resources.contains { $0.asString != "pods" })
        }
    }
}
