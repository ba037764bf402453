internal import Kubernetes
internal import Wire

enum ConfigMapRules {
    static let kinds = [
        KindRules(CoreV1.ConfigMap.self) { map in
            map.checks = [checks(CoreV1.ConfigMap.self, .rule(check))]
            map.checkUpdate = { new, old, _, errors in
                checkSealed(new.tree, old.tree, ["data", "binaryData"], &errors)
            }
        }
    ]

    static let dataBytesMax = 1024 * 1024

    @Sendable private static func check(_ map: CoreV1.ConfigMap, _ errors: inout ErrorCollector) {
        var byteCount = 0
        let binary = keys(of: map.tree["binaryData"])
        let binaryKeys = Set(binary.map(\.key))
        for (key, size) in keys(of: map.tree["data"]) {
            errors.at("data") { errors in
                errors.at(key: key) { errors in
                    errors.invalid(nil, key, Syntax.configKey(key))
                    if binaryKeys.contains(key) {
                        errors.invalid(nil, key, "duplicate of key present in binaryData")
                    }
                }
            }
            byteCount += size
        }
        for (key, size) in binary {
            errors.at("binaryData") { errors in
                errors.at(key: key) { $0.invalid(nil, key, Syntax.configKey(key)) }
            }
            byteCount += size
        }
        if byteCount > dataBytesMax { errors.tooLong("", bytesMax: dataBytesMax) }
    }

    static func keys(of value: Value?) -> [(key: String, bytes: Int)] {
        guard case .map(let map)? = value else { return [] }
        return map.entries.map { entry in
            switch entry.value {
            case .string(let text): (entry.key, text.wireCount)
            case .bytes(let bytes): (entry.key, bytes.count)
            default: (entry.key, 0)
            }
        }
    }

    /// A config map or secret that was declared immutable.
    static func checkSealed(
        _ new: Message, _ old: Message, _ fields: [String], _ errors: inout ErrorCollector
    ) {
        guard old["immutable"] == .bool(true) else { return }
        let detail = "field is immutable when `immutable` is set"
        if new["immutable"] != .bool(true) { errors.forbidden("immutable", detail) }
        for field in fields where new[field] != old[field] { errors.forbidden(field, detail) }
    }
}
