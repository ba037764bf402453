import Backups
import Joining
import Logging
import PKI
import Posix
import Registry
import Store

/// Applies the ``StartRules`` to the files of a data directory, and records what it serves.
struct DataDirectory: Sendable {
    let rules: StartRules
    private let settings: Settings
    /// The keys of an inspection never become the cluster's, and the next start applies the same rules again.
    private let isInspection: Bool
    /// Whether the directory is new on etcd, so that its keys may not be the cluster's, and nobody has accepted that.
    private let hasUnconfirmedKeys: Bool
    /// False for a kube-apiserver with given certificates: its directory is temporary, and has no keys of the cluster.
    private let keepsRecord: Bool
    /// Nil until the server serves.
    private var recorded: ServedRecord?
    private let logger: Logger = Logger(label: "serve")

    /// - Throws: ``StartRefusal``, ``FileError``.
    init(_ settings: Settings) throws {
        let path = settings.dataDirectory
        self.settings = settings
        if case .ownAuthority = settings.trust { keepsRecord = true } else { keepsRecord = false }
        // First, because no other remedy applies while a server runs.
        for store in [path + "/log", path + "/etcd"] where Files.isFile(store + "/lock") {
            try StoreLock.checkIsFree(directory: store)
        }
        let contents = try DirectoryContents(path)
        let record =
            keepsRecord ? try ServedRecord.read(in: path) ?? ServedRecord(inferredFrom: contents) : ServedRecord()
        rules = StartRules(
            directory: path, record: record, hasLog: contents.hasLog, plan: settings.cluster,
            isNameGiven: settings.isNameGiven, usesEtcd: settings.etcd != nil,
            hasEncryptionFile: settings.encryption != nil, isSigningKeyGiven: settings.serviceAccountSigningKey != nil,
            isProxyCertificateGiven: settings.frontProxy?.identity != nil)
        let servesOnlyAPI: Bool = !settings.runsControllers && !settings.runsScheduler
        isInspection = rules.isInspection(servesOnlyAPI: servesOnlyAPI, exists: Files.exists)
        hasUnconfirmedKeys = rules.usesEtcd && record.backend == nil && !Files.exists(ServedRecord.path(in: path))
        try rules.checkStorage()
        if isInspection {
            logger.warning(
                "\(path)/pki is missing, so only admin.kubeconfig works: copy the cluster's pki/ before real use")
        }
        if keepsRecord, !contents.hasLog, !rules.usesEtcd, settings.cluster.start == .alone,
            Files.exists(path + "/pki/ca.crt")
        {
            logger.notice("\(path) has a CA but no store: creating an empty cluster")
        }
    }

    var keyDirectory: String { rules.directory + (isInspection ? "/pki-temporary" : "/pki") }

    /// Call this after a new member has fetched its keys.
    func checkKeyFiles() throws(StartRefusal) { if !isInspection { try rules.checkKeyFiles(exists: Files.exists) } }

    func check(_ keys: SharedKeys, _ identity: ClusterIdentity?, _ tokenKeys: TokenKeys) throws {
        if let identity, !isInspection, rules.record.restoredKeys != nil {
            try rules.checkRestoredKeys(
                authorities: Self.fingerprints(pem: identity.authorityPEM),
                tokenKeys: tokenKeys.accepted(settings).map(ClusterKeys.fingerprint))
        }
        if let warning = try rules.checkSigningKey(accepted: keys.tokenKeys) { logger.warning("\(warning)") }
    }

    /// - Parameter publishedPEM: Returns the CAs that the cluster's pods trust, which may be none; nil if they are unreadable.
    func check(_ identity: ClusterIdentity?, publishedPEM: () async throws -> [UInt8]?) async throws {
        guard hasUnconfirmedKeys, let identity else { return }
        let published: [UInt8]? = try await publishedPEM()
        guard published?.isEmpty != true else { return }
        try rules.check(
            authorities: Self.fingerprints(pem: identity.authorityPEM),
            published: Self.fingerprints(pem: published ?? []))
    }

    private static func fingerprints(pem: [UInt8]) throws -> [String] {
        try Certificate.all(pem: pem).map { try ClusterKeys.fingerprint($0.publicKey) }
    }

    /// Call this before clients can connect.
    mutating func record(cluster: String?, _ keys: SharedKeys, _ store: Store) throws {
        guard keepsRecord, !isInspection else { return }
        let status = store.memberStatus
        let name = status?.members.first { $0.number == status?.me }?.name
        let record = ServedRecord(
            backend: rules.usesEtcd ? .etcd : .log, cluster: cluster, member: name == "" ? nil : name,
            namedOthers: rules.namesOthers, encrypts: keys.encryption.encrypts, signingKey: keys.tokenKeys.first,
            isSigningKeyGiven: rules.isSigningKeyGiven,
            keyFiles: ServedRecord.KeyFile.allCases.filter { Files.exists(rules.path(of: $0)) })
        recorded = record
        guard record != rules.record else { return }
        do { try record.write(in: rules.directory, sync: settings.fileSync) } catch let error as FileError
            where error.isDiskFull
        {
            // The server must start, so that objects can be deleted.
            logger.warning("\(error): the next start tries again")
        }
    }

    /// Records whether a reloaded encryption configuration encrypts.
    func close() {
        let encrypts = settings.encryption?.encryption.fingerprints.encrypts ?? false
        guard var record = recorded, record.encrypts != encrypts else { return }
        record.encrypts = encrypts
        do { try record.write(in: rules.directory, sync: settings.fileSync) } catch { logger.warning("\(error)") }
    }
}
