import APIErrors
internal import Kubernetes
internal import Wire

/// Warnings about volumes: removed volume plugins, and files with overlapping paths.
enum VolumeWarnings {
    /// Holds for a volume's source that may have warnings.
    static let mayApply: FieldCondition =
        .any((removedSources.map(\.field) + ["ephemeral"]).map(FieldCondition.isSet))
        || .any(["configMap", "secret", "downwardAPI"].map { .some($0, .several(["items"])) })
        || .test("projected") { CoreV1.ProjectedVolumeSource($0) != PodAdmission.tokenSource.projected }

    static func of(_ volumes: [CoreV1.Volume], at path: @autoclosure () -> String) -> [Diagnostic] {
        var (sources, files) = ([Diagnostic](), [Diagnostic]())
        // Most pods have the volume of their token from admission, which needs no warning.
        for (index, volume) in volumes.enumerated() where volume.volumeSource != PodAdmission.tokenSource {
            let place = "\(path())[\(index)]"
            sources += of(volume.volumeSource, at: place)
            files += overlaps(volume, at: place)
        }
        return sources + files
    }

    private static func of(_ source: CoreV1.VolumeSource, at path: String) -> [Diagnostic] {
        let warnings = removed(in: source.tree, at: path)
        guard let claim = source.ephemeral?.volumeClaimTemplate else { return warnings }
        return warnings
            + QuantityWarnings.of(claim.spec, at: "\(path).ephemeral.volumeClaimTemplate.spec")
    }

    /// Warnings about volume plugins that Kubernetes has removed.
    static func removed(in source: Message, at path: String) -> [Diagnostic] {
        removedSources.filter { source[$0.field] != nil }.map {
            Diagnostic(.deprecated, at: "\(path).\($0.field == "storageos" ? "storageOS" : $0.field)", $0.text)
        }
    }

    private static let removedSources: [(field: String, text: String)] = [
        ("photonPersistentDisk", "deprecated in v1.11, non-functional in v1.16+"),
        ("gitRepo", "deprecated in v1.11, and disabled by default in v1.33+"),
        ("scaleIO", "deprecated in v1.16, non-functional in v1.22+"),
        ("flocker", "deprecated in v1.22, non-functional in v1.25+"),
        ("storageos", "deprecated in v1.22, non-functional in v1.25+"),
        ("quobyte", "deprecated in v1.22, non-functional in v1.25+"),
        ("glusterfs", "deprecated in v1.25, non-functional in v1.26+"),
        ("cephfs", "deprecated in v1.28, non-functional in v1.31+"),
        ("rbd", "deprecated in v1.28, non-functional in v1.31+"),
    ]

    // MARK: Files

    /// A file in a volume, and its source.
    private struct File: CustomStringConvertible {
        /// With a trailing slash.
        let path: String
        let source: String

        init(_ path: String, _ source: String = "") {
            var path = path
            while path.hasSuffix("/") { path.removeLast() }
            self.path = path + "/"
            self.source = source
        }

        var description: String {
            let shown = String(path.dropLast()).goQuoted
            return source.isEmpty ? shown : "\(shown) (\(source))"
        }
    }

    /// Returns pairs of files with the same path, or with one path below the other; at most
    /// ``ObjectWarnings/countMax``.
    ///
    /// - Complexity: O(*n* log *n*).
    private static func overlappingPairs(in files: [File]) -> [(later: File, earlier: File)] {
        let order = files.indices.filter { files[$0].path != "/" }.sorted {
            files[$0].path == files[$1].path ? $0 < $1 : files[$0].path.precedes(files[$1].path)
        }
        var pairs: [(later: Int, earlier: Int)] = []
        var above: [Int] = []  // files whose path is a prefix; they sort directly before it
        for index in order {
            let path = files[index].path.utf8
            while let last = above.last, !path.starts(with: files[last].path.utf8) {
                above.removeLast()
            }
            for other in above.prefix(ObjectWarnings.countMax - pairs.count) {
                pairs.append((max(index, other), min(index, other)))
            }
            above.append(index)
        }
        return pairs.sorted { $0 < $1 }.map { (files[$0.later], files[$0.earlier]) }
    }

    private static func overlaps(_ volume: CoreV1.Volume, at path: String) -> [Diagnostic] {
        let source = volume.volumeSource
        var warnings: [Diagnostic] = []
        func warn(_ describe: @autoclosure () -> String, _ files: [File]) {
            guard files.count > 1 else { return }
            let description: String = describe()
            for (file, other) in overlappingPairs(in: files)
            where Budget.spend(
                steps: 20 + (file.path + other.path + file.source + other.source + description).utf8.count / 4)
            {
                warnings.append(
                    Diagnostic(
                        .suspicious, field: path,
                        text: "volume \(volume.name.goQuoted) (\(description)): overlapping "
                            + "paths: \(file) with \(other)"))
            }
        }
        if let map = source.configMap {
            warn("ConfigMap \(map.localObjectReference.name.goQuoted)", map.items.map { File($0.path) })
        }
        if let secret = source.secret {
            warn("Secret \(secret.secretName.goQuoted)", secret.items.map { File($0.path) })
        }
        if let files = source.downwardAPI?.items {
            warn("DownwardAPI", files.map { File($0.path) })
        }
        if let projected = source.projected {
            let sources = projected.sources
            for source in sources where source.tree.isEmpty {
                warnings.append(
                    Diagnostic(
                        .suspicious, field: path,
                        text: "volume \(volume.name.goQuoted) (Projected) has no sources provided"))
            }
            warn("Projected", sources.flatMap(files))
        }
        return warnings
    }

    private static func files(_ source: CoreV1.VolumeProjection) -> [File] {
        if let map = source.configMap {
            let name = "ConfigMap \(map.localObjectReference.name.goQuoted)"
            return map.items.map { File($0.path, name) }
        }
        if let secret = source.secret {
            let name = "Secret \(secret.localObjectReference.name.goQuoted)"
            return secret.items.map { File($0.path, name) }
        }
        if let files = source.downwardAPI?.items {
            return files.map { File($0.path, "DownwardAPI") }
        }
        if let token = source.serviceAccountToken {
            return [File(token.path, "ServiceAccountToken")]
        }
        if let bundle = source.clusterTrustBundle {
            let name = bundle.name ?? bundle.signerName ?? ""
            return [File(bundle.path, "ClusterTrustBundle \(name.goQuoted)")]
        }
        guard let certificate = source.podCertificate else { return [] }
        return [
            (certificate.certificateChainPath, "PodCertificate chain"),
            (certificate.keyPath, "PodCertificate key"),
            (certificate.credentialBundlePath, "PodCertificate credential bundle"),
        ].filter { !$0.0.isEmpty }.map { File($0.0, $0.1) }
    }
}
