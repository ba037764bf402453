internal import Kubernetes
internal import Wire

/// Which volumes pods may use.
enum VolumeChecks {
    private static let allowed: Set = [
        "configMap", "csi", "downwardAPI", "emptyDir", "ephemeral", "image", "persistentVolumeClaim", "projected",
        "secret",
    ]

    static let hostPaths: SecurityCheck.Run = { pod in
        let bad = pod.spec.volumes.filter { $0.volumeSource.hostPath != nil }.map(\.name)
        return bad.isEmpty ? nil : Violation("hostPath volumes", named(bad), at: .volume(bad[0]))
    }

    static let restricted: SecurityCheck.Run = { pod in
        let volumes = pod.spec.volumes.map { ($0.name, type: type(of: $0)) }
        let bad = volumes.filter { !allowed.contains($0.type) }
        if bad.isEmpty { return nil }
        let types = bad.map(\.type).distinct
        return Violation(
            "restricted volume types",
            "\(named(bad.map(\.0))) \(bad.count == 1 ? "uses" : "use") "
                + "restricted volume \(types.count == 1 ? "type" : "types") \(types.inQuotes)", at: .volume(bad[0].0))
    }

    private static func named(_ volumes: [String]) -> String {
        "\(volumes.count == 1 ? "volume" : "volumes") \(volumes.inQuotes)"
    }

    /// The name of the field that is the volume's source. A valid volume has one.
    private static func type(of volume: CoreV1.Volume) -> String {
        let source = volume.volumeSource.tree
        return source.contents.lazy.compactMap { source.type.field($0.number)?.name }.first ?? "unknown"
    }
}
