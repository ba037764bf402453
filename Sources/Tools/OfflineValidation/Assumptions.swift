import APIClient
import BuiltInObjects
import Kubernetes
import Manifests
import Wire

/// What the target cluster is assumed to have if the files do not say.
package enum Assumptions {
    /// Returns none for other objects than pods.
    static func prerequisites(of manifest: Manifest, in namespace: String) -> [Message] {
        guard manifest.identity.qualifiedKind == "Pod" else { return [] }
        let decoded: DecodedObject
        // The check of the pod reports this error.
        do { decoded = try ObjectCodec.decode(manifest.bytes, manifest.isProtobuf ? .protobuf : .json) } catch {
            return []
        }
        return CoreV1.Pod(decoded.object).map { prerequisites(of: $0.spec, in: namespace) } ?? []
    }

    /// Returns the service account, the priority class and the runtime class that admission looks up for a pod.
    package static func prerequisites(of spec: CoreV1.PodSpec, in namespace: String) -> [Message] {
        let account = CoreV1.ServiceAccount {
            $0.metadata.namespace = namespace
            $0.metadata.name = [spec.serviceAccountName, spec.serviceAccount].first { !$0.isEmpty } ?? "default"
        }
        return [account.tree] + [priorityClass(of: spec), runtimeClass(of: spec)].compactMap { $0 }
    }

    private static func priorityClass(of spec: CoreV1.PodSpec) -> Message? {
        let name: String = spec.priorityClassName
        guard !name.isEmpty else { return nil }
        if let system = BuiltInObjects.priorityClasses.first(where: { $0.objectMeta.name == name }) { return system }
        return SchedulingV1.PriorityClass {
            $0.metadata.name = name
            $0.value = spec.priority ?? 0
            $0.preemptionPolicy = spec.preemptionPolicy
        }.tree
    }

    private static func runtimeClass(of spec: CoreV1.PodSpec) -> Message? {
        guard let name = spec.runtimeClassName else { return nil }
        return NodeV1.RuntimeClass {
            $0.metadata.name = name
            $0.handler = "assumed"
            if !spec.overhead.isEmpty { $0.overhead = NodeV1.Overhead { $0.podFixed = spec.overhead } }
        }.tree
    }

    /// Returns a dual-stack Service CIDR around the first cluster IP of each family that the Services name.
    static func serviceRange(for manifests: [Manifest]) -> ServiceRange {
        let named: [String] = manifests.filter { $0.identity.qualifiedKind == "Service" }.flatMap { manifest in
            manifest.content.map { [$0.text("spec", "clusterIP")] + $0.texts("spec", "clusterIPs") } ?? []
        }
        let addresses: [IPAddress] = named.compactMap { IPAddress($0) }
        let ipv4: String = addresses.first { !$0.isIPv6 }.map { "\($0)" } ?? "10.0.0.0"
        let ipv6: String = addresses.first { $0.isIPv6 }.map { "\($0)" } ?? "fd00::"
        return ServiceRange("\(ipv4)/8,\(ipv6)/64") ?? .standard
    }
}
