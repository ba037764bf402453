import APIClient
import APIErrors
import Controllers
import Etcd
import Kubernetes
import Posix
import Validation
import Wire

/// What Martlet could not read in a cluster's etcd, would not serve, or would roll out again.
struct ObjectCheck {
    private static let pageEntries: Int = 500
    private static let entriesPerProgressLine: Int = 50_000
    /// What API servers keep for themselves.
    private static let internalFolders: Set<Substring> = ["martlet", "masterleases", "peerserverleases", "ranges"]
    private static let inspected: [Substring: MessageType] = [
        "controllerrevisions": AppsV1.ControllerRevision.messageType, "daemonsets": AppsV1.DaemonSet.messageType,
        "deployments": AppsV1.Deployment.messageType, "replicasets": AppsV1.ReplicaSet.messageType,
        "statefulsets": AppsV1.StatefulSet.messageType,
        "apiextensions.k8s.io": ApiextensionsV1.CustomResourceDefinition.messageType,
        "mutatingadmissionpolicies": AdmissionregistrationV1.MutatingAdmissionPolicy.messageType,
        "mutatingwebhookconfigurations": AdmissionregistrationV1.MutatingWebhookConfiguration.messageType,
        "validatingadmissionpolicies": AdmissionregistrationV1.ValidatingAdmissionPolicy.messageType,
        "validatingwebhookconfigurations": AdmissionregistrationV1.ValidatingWebhookConfiguration.messageType,
    ]
    /// The fields that the server compiles, and without which it rejects valid requests.
    private static let compiledFields: Set<Substring> = [
        "pattern", "rule", "expression", "messageExpression", "valueExpression",
    ]

    private let objects: EtcdObjects
    private var entryCount: Int = 0
    /// The first key and the number of keys, by resource and reason.
    private var unreadable: [[String]: (key: String, count: Int)] = [:]
    private var unknown: [String: Int] = [:]
    private var invalid: [Finding] = []
    private var rollouts = PendingRollouts { ObjectRules.applyDefaults(to: &$0) }

    init(_ objects: EtcdObjects) { self.objects = objects }

    mutating func addAll(of client: EtcdClient) async throws(EtcdError) {
        let range = EtcdRange.prefix(objects.keys.prefix)
        var page: EtcdPage = try await client.page(of: range, limit: Self.pageEntries)
        let revision: Int64 = page.revision
        while true {
            for entry in page.entries { add(entry) }
            guard page.hasMore, let last = page.entries.last else { return }
            page = try await client.page(of: range.after(last.key), at: revision, limit: Self.pageEntries)
        }
    }

    mutating func add(_ entry: EtcdEntry) {
        guard let translation = objects.stored(.init(key: entry.key, value: entry.value)) else { return }
        entryCount += 1
        if entryCount.isMultiple(of: Self.entriesPerProgressLine) {
            LogOutput.writeLine("\(entryCount) entries are checked")
        }
        let key = String(decoding: entry.key, as: UTF8.self)
        let prefix = String(decoding: objects.keys.prefix, as: UTF8.self)
        let folder: Substring = key.dropFirst(prefix.count).prefix { $0 != "/" }
        var reason: String?
        switch translation.problem {
        case nil:
            guard let type = Self.inspected[folder] else { return }
            do { inspect(try ObjectCodec.message(translation.entry.value, as: type)) } catch { reason = "\(error)" }
        case .unknownKind, .foreign:
            if entry.lease == 0, !Self.internalFolders.contains(folder) { unknown[prefix + folder, default: 0] += 1 }
        case let problem?: reason = "\(problem)"
        }
        if let reason { unreadable[[String(folder), reason], default: (key, 0)].count += 1 }
    }

    private mutating func inspect(_ object: Message) {
        guard object.type.resource?.isNamespaced == false else { return rollouts.add(object) }
        let subject = "\(object.type.kind) \(object.objectMeta.name)"
        for version in ApiextensionsV1.CustomResourceDefinition(object)?.spec.versions ?? [] where version.schema != nil
        {
            do throws(SchemaError) { _ = try StructuralSchema(version: version.tree) } catch {
                return invalid.append(
                    Finding(.fails, subject, "the schema of \(version.name) cannot be used: \(error)"))
            }
        }
        let context = ValidationContext(now: object.objectMeta.creationTimestamp ?? Timestamp(seconds: 0))
        let errors = ObjectRules.validate(object, old: nil, context)
        let uncompiled = errors.filter {
            $0.type == .invalid && Self.compiledFields.contains($0.field.split(separator: ".").last ?? "")
        }
        for error in uncompiled {
            let cause = error.detail.prefix { $0 != "\n" }
            invalid.append(Finding(.fails, subject, "\(error.field) cannot be compiled: \(cause)"))
        }
        // A stored object may break a rule that is newer than itself. It keeps working, but that can hide other errors.
        if uncompiled.isEmpty, let error = errors.first {
            let reason =
                "its patterns and expressions, since it could not be created again: \(error.field): \(error.message)"
            invalid.append(Finding(.isNotChecked, subject, reason))
        }
    }

    var findings: [Finding] {
        guard entryCount > 0 else {
            return [
                Finding(
                    .fails, "etcd",
                    "has no entry below \(String(decoding: objects.keys.prefix, as: UTF8.self)): set --etcd-prefix")
            ]
        }
        var findings = invalid
        for (cause, found) in unreadable {
            let subject: String = found.count == 1 ? found.key : "\(found.key) and \(found.count - 1) more"
            findings.append(Finding(.fails, subject, "cannot be read: \(cause[1])"))
        }
        for (folder, count) in unknown {
            findings.append(
                Finding(.isLeftBehind, folder, "Martlet does not serve this kind; its entries (\(count)) stay in etcd"))
        }
        return findings
            + rollouts.workloads.map {
                Finding(.restarts, $0, "no revision has its pod template, so its pods would be replaced")
            }
    }
}
