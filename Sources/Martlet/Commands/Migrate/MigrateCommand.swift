import ArgumentParser
import CommandSupport
import ControlPlane
import Etcd
import Posix
import Transport
import Wire

struct MigrateCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "migrate", abstract: "Prepare to migrate a Kubernetes cluster to Martlet (preview).",
        subcommands: [Check.self, Flags.self])

    struct Check: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract:
                "List what would fail, restart or be left behind, and what is not checked. Changes nothing (preview).",
            discussion: """
                On a control plane node of a kubeadm cluster, as a user who can read its certificates:

                    martlet migrate check --manifests /etc/kubernetes/manifests

                This reads the manifests' files and etcd, and verifies the certificates in the kubeconfigs in \
                their parent directory, in ~/.kube/config and in KUBECONFIG. On other machines, specify etcd or a snapshot:

                    martlet migrate check --etcd-snapshot backup.db \\
                        --encryption-provider-config keys.yaml

                The exit status is 1 if something would fail or restart.
                """)

        @Option(help: "Directory with the static pod manifests of the control plane.") var manifests: String?
        @Option(help: "Comma-separated etcd URLs.") var etcd: String?
        @Option(help: "etcd snapshot file.") var etcdSnapshot: String?
        @OptionGroup var etcdFlags: EtcdFlags
        @Option(help: "File with the cluster's EncryptionConfiguration. Default: the manifest's.")
        var encryptionProviderConfig: String?
        @Flag(help: "Print JSON.") var json: Bool = false

        private static let neverChecked: [Finding] = [
            Finding(
                .isNotChecked, "other servers",
                "the certificates and responses of webhooks, extension API servers, kubelets, proxies and OIDC issuers"),
            Finding(.isNotChecked, "the pods' environment", "their ports, variables, file permissions and log files"),
            Finding(.isNotChecked, "other control plane nodes", "run this command on each"),
        ]

        func run() async throws {
            guard manifests != nil || etcd != nil || etcdSnapshot != nil else {
                throw SettingError("--manifests", "--etcd or --etcd-snapshot says what to check: set at least one")
            }
            guard etcd == nil || etcdSnapshot == nil else { throw SettingError("--etcd", "excludes --etcd-snapshot") }
            let read: ManifestCheck? = try manifests.map(ManifestCheck.init)
            var findings: [Finding] =
                read?.findings ?? [
                    Finding(.isNotChecked, "flags, files and certificates", "set --manifests on a control plane node")
                ]
            findings += Self.neverChecked
            findings += try await checkObjects(of: read?.server)
            if read?.server != nil, etcd != nil || etcdSnapshot != nil || encryptionProviderConfig != nil {
                findings.append(
                    Finding(
                        .isNotChecked, "the manifest's access to etcd", "this command's flags replace its etcd or keys")
                )
            }
            findings.sort { ($0.effect, $0.subject) < ($1.effect, $1.subject) }
            let rows: [[String]] = findings.map { [$0.effect.text, $0.subject, $0.reason] }
            Listing.print(["effect", "subject", "reason"], rows, asJSON: json)
            guard findings.allSatisfy({ $0.effect > .restarts }) else { throw ExitCode.failure }
            if !json { print("The checks found no failure or restart. What is not checked can still fail.") }
        }

        /// - Parameter server: The flags in the manifest of kube-apiserver.
        private func checkObjects(of server: ServerFlags?) async throws -> [Finding] {
            let isNamed: Bool = etcd != nil || etcdSnapshot != nil
            let flags: EtcdFlags = isNamed ? etcdFlags : server?.etcd ?? etcdFlags
            do {
                let file = try EncryptionFile(
                    path: encryptionProviderConfig ?? server?.storage.encryptionProviderConfig)
                let prefix: String = server?.etcd.etcdPrefix ?? flags.etcdPrefix
                var check = ObjectCheck(EtcdObjects(prefix: prefix, encryption: try await file?.startedEncryption()))
                if let etcdSnapshot {
                    try EtcdSnapshot(contentsOf: etcdSnapshot).forEachEntry { check.add($0) }
                } else if let servers = etcd ?? server?.etcdServers {
                    let client = EtcdClient(
                        try flags.configuration(servers, flag: "--etcd"), loops: HTTPClientLoops(threadCount: 1))
                    try await check.addAll(of: client)
                } else {
                    return [
                        Finding(
                            .fails, "etcd", "is not checked, since no manifest names it: set --etcd or --etcd-snapshot")
                    ]
                }
                return check.findings
            } catch { return [Finding(.fails, etcdSnapshot ?? "etcd", "cannot be read: \(error)")] }
        }
    }

    struct Flags: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "List every flag of Kubernetes' three components, and what Martlet does with it.")

        @Flag(help: "Print JSON.") var json: Bool = false

        func run() {
            var rows: [[String]] = []
            for component in KubernetesFlag.Component.migrated {
                for (name, flag) in (KubernetesFlag.all[component] ?? [:]).sorted(by: { $0.key < $1.key }) {
                    let treatment: [String] =
                        switch flag.treatment {
                        case .implemented: ["implemented", ""]
                        case .noEffect: ["no effect", ""]
                        case .only(let values): ["no effect", "only with the value \(values[0])"]
                        case .fixed(let value): ["no effect", "Martlet behaves as with \(value)"]
                        case .checked(let note): ["no effect", note]
                        case .rejected(let reason): ["rejected", reason]
                        }
                    rows.append([component.name, "--\(name)"] + treatment)
                }
            }
            Listing.print(["component", "flag", "treatment", "note"], rows, asJSON: json)
        }
    }
}

/// One result of `martlet migrate check`.
struct Finding {
    enum Effect: Comparable {
        case fails, restarts, isLeftBehind, hasNoEffect, isNotChecked

        var text: String {
            switch self {
            case .fails: "fails"
            case .restarts: "restarts"
            case .isLeftBehind: "left behind"
            case .hasNoEffect: "no effect"
            case .isNotChecked: "not checked"
            }
        }
    }

    let effect: Effect
    let subject: String
    let reason: String

    init(_ effect: Effect, _ subject: String, _ reason: String) {
        self.effect = effect
        self.subject = subject
        self.reason = reason
    }
}

/// Rows as a table for people, or as a JSON list of objects.
private enum Listing {
    static func print(_ names: [String], _ rows: [[String]], asJSON: Bool) {
        guard !asJSON else {
            let objects: [Value] = rows.map { .map(ValueMap(zip(names, $0).map { ($0, .string($1)) })) }
            return Swift.print(String(decoding: Value.list(objects).json, as: UTF8.self).printable)
        }
        // Keys in etcd may have any bytes.
        let lines: [[String]] = [names.map { $0.uppercased() }] + rows.map { $0.map(\.printable) }
        for line in TextTable.trimmedLines(lines, gap: 3) { Swift.print(line) }
    }
}
