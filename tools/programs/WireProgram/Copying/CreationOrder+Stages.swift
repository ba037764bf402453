import Manifests
import Wire

extension CreationOrder {
    /// Returns the indices of the objects of each stage, in order.
    ///
    /// A quota, an admission policy or a webhook applies to what is listed after it. So it goes as early as it can
    /// without overtaking an object, and nothing that it may apply to overtakes it. The objects of an export have been
    /// admitted before, and are only sorted by kind.
    static func stages(of indices: [Int], in manifests: [Manifest], _ settings: WriteSettings) -> [[Int]] {
        let services = Set(
            manifests.lazy.map(\.identity).filter { $0.qualifiedKind == "Service" }
                .map { [$0.namespace.isEmpty ? settings.namespace : $0.namespace, $0.name] })
        var stages: [CreationOrder: [Int]] = [:]
        var latest = CreationOrder.namespaces
        // The stages of the last policy or webhook, and of each namespace's last quota.
        var ruleStage = CreationOrder.namespaces
        var quotaStages: [String: CreationOrder] = [:]
        for index in placingContainersFirst(indices, in: manifests, settings) {
            let manifest = manifests[index]
            let namespace: String = settings.place(of: manifest).namespace
            var order = max(CreationOrder(of: manifest.identity), ruleStage, quotaStages[namespace] ?? .namespaces)
            if manifest.identity.qualifiedKind == "ResourceQuota", settings.isAtomic || !manifest.isExported {
                order = latest
                quotaStages[namespace] = order
            } else if manifest.identity.group == "admissionregistration.k8s.io", !manifest.isExported,
                !manifest.callsTooEarly(services)
            {
                order = latest
                ruleStage = order
            }
            if order <= .others { latest = max(latest, order) }
            stages[order, default: []].append(index)
        }
        return stages.sorted { $0.key < $1.key }.map(\.value)
    }

    /// Moves each namespace and definition in front of the first object that cannot exist without it.
    private static func placingContainersFirst(_ indices: [Int], in manifests: [Manifest], _ settings: WriteSettings)
        -> [Int]
    {
        var namespaces: [String: Int] = [:]
        var definitions: [String: Int] = [:]
        for index in indices.reversed() {
            let identity: ObjectIdentity = manifests[index].identity
            if identity.qualifiedKind == "Namespace", !identity.name.isEmpty { namespaces[identity.name] = index }
            if let definition = manifests[index].definition { definitions[definition.kind] = index }
        }
        var placed: Set<Int> = []
        return indices.flatMap { (index: Int) -> [Int] in
            let identity: ObjectIdentity = settings.place(of: manifests[index])
            let needed: [Int?] = [namespaces[identity.namespace], definitions[identity.qualifiedKind], index]
            return needed.compactMap { $0 }.filter { placed.insert($0).inserted }
        }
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
