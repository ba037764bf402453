internal import Kubernetes
internal import Wire

/// Checks of projected volumes.
enum ProjectedVolumeChecks {
    static let tables: [TypeChecks] = [
        checks(CoreV1.ProjectedVolumeSource.self, .mode("defaultMode"), .rule(sources))
    ]

    /// Checks that no two sources create the same path. Kubernetes reports this, and errors in a token's path, at the
    /// volume.
    @Sendable private static func sources(
        _ volume: CoreV1.ProjectedVolumeSource, _ errors: inout ErrorCollector
    ) {
        var paths: TextSet = []
        func add(_ path: String, shown: String, _ errors: inout ErrorCollector) {
            guard !path.isEmpty, !paths.insert(path).inserted else { return }
            errors.invalid(nil, shown, "conflicting duplicate paths")
        }
        for (index, source) in volume.sources.enumerated() {
            let place = "sources[\(index)]"
            if let secret = source.secret {
                let name = secret.localObjectReference.name
                errors.at("\(place).secret") { files(secret.items, of: name, &$0) }
                for item in secret.items { add(item.path, shown: name, &errors) }
            }
            if let map = source.configMap {
                let name = map.localObjectReference.name
                errors.at("\(place).configMap") { files(map.items, of: name, &$0) }
                for item in map.items { add(item.path, shown: name, &errors) }
            }
            for item in source.downwardAPI?.items ?? [] {
                errors.at("\(place).downwardAPI") { VolumeChecks.downwardFile(item, &$0) }
                add(item.path, shown: item.path, &errors)
            }
            if let token = source.serviceAccountToken {
                errors.at("\(place).serviceAccountToken") { lifetime(token.expirationSeconds ?? 0, &$0) }
                if token.path.isEmpty { errors.required("path") }
                errors.fileInVolume("path", token.path)
            }
            if let bundle = source.clusterTrustBundle {
                errors.at("\(place).clusterTrustBundle") { trustBundle(bundle, &$0) }
                add(bundle.path, shown: bundle.path, &errors)
            }
            if source.tree.contents.reduce(0, { count, _ in count + 1 }) > 1 {
                errors.forbidden(place, "may not specify more than 1 volume type per source")
            }
        }
    }

    private static func files(
        _ items: [CoreV1.KeyToPath], of name: String, _ errors: inout ErrorCollector
    ) {
        if name.isEmpty { errors.required("name") }
        errors.each("items", of: items) { ObjectRules.check($1.tree, &$0) }
    }

    private static func lifetime(_ seconds: Int, _ errors: inout ErrorCollector) {
        if seconds < 600 {
            errors.invalid("expirationSeconds", seconds, "may not specify a duration less than 10 minutes")
        }
        if seconds > 1 << 32 {
            errors.invalid(
                "expirationSeconds", seconds,
                "may not specify a duration larger than 2^32 seconds")
        }
    }

    private static func trustBundle(
        _ bundle: CoreV1.ClusterTrustBundleProjection, _ errors: inout ErrorCollector
    ) {
        switch (bundle.name, bundle.signerName) {
        case (.some, .some):
            errors.invalid(nil, InternalValue(bundle), "only one of name and signerName may be used")
        case (let name?, nil):
            if name.isEmpty { errors.required("name", "must be a valid object name") }
            if bundle.labelSelector != nil {
                errors.invalid(
                    "labelSelector", JSONValue(bundle.labelSelector),
                    "labelSelector must be unset if name is specified")
            }
        case (nil, let signer?):
            if signer.isEmpty { errors.required("signerName", "must be a valid signer name") }
        case (nil, nil): errors.required(nil, "either name or signerName must be specified")
        }
        if bundle.path.isEmpty { errors.required("path") }
        errors.fileInVolume("path", bundle.path)
    }
}
