import Backups
import Joining
import Store

/// A start that contradicts what the data directory has served. The text has the remedy.
enum StartRefusal: Error, Equatable {
    /// A flag is missing or wrong.
    case flag(String)
    /// A file is missing or belongs elsewhere.
    case file(String)
}

/// Decides whether the flags and files of a start fit what its data directory has served. Pure.
struct StartRules: Sendable {
    let directory: String
    var record: ServedRecord
    /// Whether there was a log before this start.
    var hasLog: Bool
    var plan: ClusterPlan
    var isNameGiven: Bool = false
    var usesEtcd: Bool = false
    var hasEncryptionFile: Bool = false
    var isSigningKeyGiven: Bool = false
    var isProxyCertificateGiven: Bool = false

    private var hasServed: Bool { record.backend != nil }
    private var override: String { "run: echo {} > \(ServedRecord.path(in: directory))" }
    private var isJoining: Bool { if case .join = plan.start { true } else { false } }
    /// Whether the flags name members that can supply a log.
    var namesOthers: Bool { isJoining || !plan.otherFounders.isEmpty }

    /// Checks the back end, before any file is created.
    func checkStorage() throws(StartRefusal) {
        if usesEtcd, record.backend == .log, hasLog {
            throw .flag(
                "--etcd-servers is set, but \(directory) has served its own store, whose changes etcd lacks: remove the "
                    + "flag, or move the objects to etcd first (martlet store export). To use etcd as it is, \(override)"
            )
        }
        if !usesEtcd, record.backend == .etcd, !isJoining {
            throw .flag(
                "--etcd-servers is missing, but \(directory) has served a cluster in etcd: set the flag, or import the "
                    + "objects first (martlet store import --data-dir \(directory)). To serve "
                    + "\(hasLog ? "the store in log/" : "an empty cluster") instead, \(override)")
        }
        if hasServed, !usesEtcd, !hasLog, !namesOthers {
            let remedy = record.member == nil ? "put it back" : "put it back, join the other members again"
            throw .file(
                "\(directory)/log, the cluster's database, is missing, and nodes would stop all pods of an empty cluster: "
                    + "\(remedy), or restore a snapshot (martlet store restore SNAPSHOT --data-dir \(directory)). To "
                    + "serve an empty cluster with the same keys, \(override)")
        }
        if record.encrypts == true, !hasEncryptionFile {
            throw .flag(
                "--encryption-provider-config is missing, but \(directory) has encrypted objects: set the flag. To "
                    + "stop encrypting, make identity the first provider and rewrite the objects first. If the keys are "
                    + "lost, \(override)")
        }
    }

    /// Checks the files in `pki/` that clients depend on, before missing ones are generated.
    func checkKeyFiles(exists: (String) -> Bool) throws(StartRefusal) {
        for file in record.neededKeyFiles where !exists(path(of: file)) {
            guard let effect = effect(ofGenerating: file) else { continue }
            throw .file(
                "\(path(of: file)) is missing, and \(effect): copy it from another member or a backup. To generate "
                    + "new keys in place of the missing ones, \(override)")
        }
    }

    /// Whether a store whose keys have not been copied yet is only opened to read its objects. Without controllers,
    /// nothing acts on the nodes and tokens that other keys lock out.
    func isInspection(servesOnlyAPI: Bool, exists: (String) -> Bool) -> Bool {
        servesOnlyAPI && !hasServed && !usesEtcd && plan.start == .alone && !record.neededKeyFiles.isEmpty
            && !exists(directory + "/pki")
    }

    /// Checks the CAs of a new directory against those that the cluster in etcd has published to its pods.
    ///
    /// - Parameter published: Empty if they cannot be read.
    func check(authorities: [String], published: [String]) throws(StartRefusal) {
        guard !published.isEmpty else {
            throw .file(
                "the ConfigMap kube-system/kube-root-ca.crt in etcd cannot be read, so \(path(of: .authority)) may not be "
                    + "the cluster's CA: check --encryption-provider-config. To use this CA anyway, \(override)")
        }
        guard Set(published).isDisjoint(with: authorities) else { return }
        throw .file(
            "\(path(of: .authority)) is not the CA that the clients of the cluster in etcd trust: replace pki/ with that "
                + "of another server or a backup. To use the new keys, \(override)")
    }

    func path(of file: ServedRecord.KeyFile) -> String { "\(directory)/pki/\(file.rawValue)" }

    /// Returns nil if no client would notice.
    private func effect(ofGenerating file: ServedRecord.KeyFile) -> String? {
        switch file {
        case .authority: "no client would trust a new CA"
        // A directory that has served may have signed tokens with it before the flag was set.
        case .serviceAccount where isSigningKeyGiven && !hasServed: nil
        case .serviceAccount: "a new key would invalidate all service account tokens"
        // Each member has its own, so a member that gets its keys from the others needs a new one.
        case .frontProxy where isProxyCertificateGiven || namesOthers: nil
        case .frontProxy: "extension API servers would have to trust a new front proxy CA"
        }
    }

    /// Checks that a restored cluster has the keys of its snapshot.
    ///
    /// - Parameters:
    ///   - authorities: The fingerprints of the CAs in `ca.crt`.
    ///   - tokenKeys: The fingerprints of the keys that verify tokens.
    func checkRestoredKeys(authorities: [String], tokenKeys: [String]) throws(StartRefusal) {
        guard let saved: ClusterKeys = record.restoredKeys else { return }
        let remedy = "copy the cluster's pki/ from a backup. If you have rotated or lost that key, \(override)"
        guard authorities.contains(saved.authority) else {
            throw .file(
                "\(path(of: .authority)) lacks the CA of the restored snapshot, which its nodes and kubeconfigs "
                    + "depend on: \(remedy)")
        }
        guard tokenKeys.contains(saved.serviceAccount) else {
            let source = isSigningKeyGiven ? "--service-account-signing-key-file" : path(of: .serviceAccount)
            throw .file(
                "\(source) is not the key that signed the service account tokens of the restored snapshot: pass "
                    + "that key as --service-account-key-file, or \(remedy)")
        }
    }

    /// Returns a warning if the tokens of the last start become invalid because their key was replaced.
    ///
    /// - Parameter accepted: The IDs of the keys that verify tokens.
    func checkSigningKey(accepted: [String]) throws(StartRefusal) -> String? {
        guard let earlier = record.signingKey, !accepted.contains(earlier) else { return nil }
        let remedy = "pass the earlier key as --service-account-key-file"
        guard record.isSigningKeyGiven == true, !isSigningKeyGiven else {
            return "the service account key has changed, so earlier tokens are rejected: to accept them, \(remedy)"
        }
        throw .flag(
            "--service-account-signing-key-file is missing, so the tokens that this server has issued would be "
                + "rejected: set the flag, or \(remedy). To invalidate them, \(override)")
    }

    /// Checks the member of the log, before it sends a message. An empty record does not override the log.
    func check(_ member: RecordedMember) throws(StartRefusal) {
        guard hasLog else { return }
        guard !member.others.isEmpty else {
            // A member that was left alone has a name, and may keep its flags.
            guard namesOthers, member.name.isEmpty || record.namedOthers == false else { return }
            throw .flag(
                "\(isJoining ? "--join" : "--initial-cluster") names other members, but \(directory) has a cluster of its "
                    + "own: to add members to it, use --peer-listen instead, and martlet store member add. To join "
                    + "another cluster, use an empty --data-dir")
        }
        let isNamed = !member.name.isEmpty
        let owner =
            "\(directory) belongs to \(isNamed ? "member \(member.name)" : "a member") of a cluster with "
            + member.others.joined(separator: ", ")
        let flags = isNamed ? "--name \(member.name) --peer-listen \(member.peerAddress)" : "its earlier flags"
        guard plan.opensPeerPort else {
            throw .flag(
                "--peer-listen and --initial-cluster are missing, but \(owner): start it with \(flags). Only if the others "
                    + "are lost permanently, run martlet store recover")
        }
        guard isNamed else { return }
        // Without --name, the name is the host's, which may change.
        let expected = isNameGiven ? plan.name : record.member ?? member.name
        guard member.name == expected || member.name == plan.name else {
            throw .flag(
                "--name is \(plan.name), but \(owner): if this is that member, set --name \(member.name). A copy of a "
                    + "member must not run: empty the directory, and run martlet store member add \(plan.name)")
        }
        let defaults = [ClusterPlan.listenDefault, "localhost:\(plan.listenPort)"]
        guard plan.isAddressGiven || defaults.contains(member.peerAddress) else {
            throw .flag("--peer-listen is missing, but \(owner): start it with \(flags)")
        }
    }

    /// Checks the objects, before the built-in ones are created.
    ///
    /// - Parameter cluster: The UID of kube-system; nil if there is no such namespace.
    func check(cluster: String?) throws(StartRefusal) {
        guard hasServed, cluster == nil || cluster != record.cluster ?? cluster else { return }
        let found = "\(cluster == nil ? "an empty" : "another") cluster, not the one that \(directory) has served"
        guard !usesEtcd else {
            throw .flag(
                "--etcd-servers and --etcd-prefix lead to \(found): correct them, or restore etcd. To serve it anyway, "
                    + override)
        }
        throw .file(
            "\(directory)/log has \(found): put the right log back, or move this one away and restore a snapshot "
                + "(martlet store restore). To serve it anyway, \(override)")
    }
}
