import APIClient
import Kubernetes
import Logging
import Wire

/// The watches that a kubelet has in addition to the one on its pods. They load the server as a real node does; what
/// they receive is discarded.
struct KubeletWatches: Sendable {
    /// A ConfigMap or Secret that a pod needs.
    private struct Reference: Hashable, Sendable {
        let type: MessageType
        let key: ObjectKey
    }

    let node: String
    let pods: Informer
    let client: any APIClient
    let time: any TimeSource
    let logger: Logger

    /// Watches until the task is cancelled.
    func run() async {
        await withDiscardingTaskGroup { group in
            group.addTask { await watch(CoreV1.Node.messageType, fields: "metadata.name=\(node)") }
            group.addTask { await watch(CoreV1.Service.messageType, fields: "spec.clusterIP!=None") }
            group.addTask { await watch(NodeV1.RuntimeClass.messageType) }
            group.addTask { await watch(StorageV1.CSIDriver.messageType) }
            await watchReferences()
        }
    }

    /// Has one watch for each ConfigMap and Secret, as long as a pod needs it.
    private func watchReferences() async {
        let (changes, feed) = AsyncStream.makeStream(of: (pod: ObjectKey, references: Set<Reference>).self)
        let handler: Informer.HandlerID = pods.onChange { change in
            let pod: CoreV1.Pod? = change.new.flatMap(CoreV1.Pod.init)
            feed.yield((change.key, pod.map(Self.references) ?? []))
        }
        var needs: [ObjectKey: Set<Reference>] = [:]
        var watches: [Reference: (task: Task<Void, Never>, podCount: Int)] = [:]
        for await (pod, references) in changes {
            let before: Set<Reference> = needs[pod] ?? []
            needs[pod] = references.isEmpty ? nil : references
            for reference in references.subtracting(before) {
                watches[reference, default: (start(reference), 0)].podCount += 1
            }
            for reference in before.subtracting(references) {
                watches[reference]?.podCount -= 1
                if watches[reference]?.podCount == 0 { watches.removeValue(forKey: reference)?.task.cancel() }
            }
        }
        pods.remove(handler)
        for watch in watches.values { watch.task.cancel() }
        for watch in watches.values { await watch.task.value }
    }

    private static func references(of pod: CoreV1.Pod) -> Set<Reference> {
        guard !pod.status.hasEnded else { return [] }
        let names = PodReferences(pod)
        let namespace = pod.metadata.namespace
        func references(_ type: MessageType, _ names: Set<String>) -> [Reference] {
            names.map { Reference(type: type, key: ObjectKey(namespace: namespace, name: $0)) }
        }
        return Set(
            references(CoreV1.ConfigMap.messageType, names.configMaps)
                + references(CoreV1.Secret.messageType, names.secrets))
    }

    private func start(_ reference: Reference) -> Task<Void, Never> {
        let key: ObjectKey = reference.key
        return Task { await watch(reference.type, in: key.namespace, fields: "metadata.name=\(key.name)") }
    }

    private func watch(_ type: MessageType, in namespace: String? = nil, fields: String = "") async {
        let reflector: Reflector = Reflector(
            ResourceAddress(type, namespace: namespace), Selection(fields: fields), client: client, time: time,
            logger: logger)
        await reflector.runIfServed { _ in }
    }
}
