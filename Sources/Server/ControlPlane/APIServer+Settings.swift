import API
import APIClient
import Audit
import AuditBackends
import Authentication
import Authorization
import AuthorizationWebhooks
import Backups
import CommandSupport
import Logging
import Monitoring
import OpenIDConnect
import PKI
import Posix
import Registry
import Scheduler
import Store
import StoreCore
import Transport
import Wire

extension APIServer {
    /// Creates the API server with a registry and the settings.
    convenience init(
        _ settings: Settings, _ ownKeys: TokenKeys, _ registry: Registry, _ backend: any StorageBackend,
        _ time: SystemTime, _ startup: Startup, forwarding: ForwardingSettings, advisor: PlacementAdvisor,
        measurements: Measurements, members: MemberDirectory, snapshots: Snapshots
    ) throws {
        let store = backend.store
        let (issuers, audiences) = (settings.serviceAccountIssuers, settings.audiences)
        let tokenKeys = try ownKeys.accepted(settings).map(TokenKey.init)
        let accounts = ServiceAccountTokens(
            issuers: issuers, audiences: audiences,
            verify: { token in
                guard let claims = try? JSONWebToken.verify(token, keys: tokenKeys) else { return nil }
                return try? Value(json: claims)
            },
            lookup: { what, namespace, name in
                try registry.found(what, namespace: namespace, name: name)
            }, recordUse: registry.tokenUses.record)
        let audit = try settings.audit.map { try AuditLog($0, time) }
        let limits = settings.limits
        let bootstrapSecrets: Authenticator.BootstrapSecrets = { try registry.bootstrapSecret($0) }
        let foreignUsers: Authenticator.ForeignUsers = {
            [issuers = settings.foreignIssuers, webhook = settings.tokenWebhook] token, now async throws(Authenticator
                .Refusal) in
            if let user = try await issuers.user(of: token, now: now) { return user }
            return try await webhook?.user(of: token)
        }
        self.init(
            authenticator: Authenticator(
                bootstrapSecrets: settings.acceptsBootstrapTokens ? bootstrapSecrets : nil,
                tokens: settings.tokens ?? StaticTokens(), serviceAccounts: accounts,
                foreignUsers: foreignUsers, allowsAnonymous: settings.allowsAnonymous,
                anonymousPaths: settings.anonymousPaths, audiences: audiences),
            nonResourceEndpoints: NonResourceEndpoints(
                jsonWebKeys: try PublicKey.jsonWebKeySet(tokenKeys.map(\.key)),
                tokenAlgorithms: Set(tokenKeys.compactMap(\.key.kind.algorithm?.rawValue)), issuer: issuers[0],
                jsonWebKeysURL: settings.serviceAccountKeysURL, now: { time.now }, serverURL: { startup.serverURL },
                isLogBlocked: LogOutput.isBlocked),
            registry: registry,
            metrics: Metrics(
                process: ProcessUsage.current, gauges: { store.gauges + registry.gauges },
                families: { [authorization = settings.authorization, encryption = settings.encryption] in
                    var families = measurements.families + members.families + (encryption?.families ?? [])
                    families += registry.families + registry.authorizer.families + authorization.families
                    families += snapshots.families
                    return families + limits.families + (audit?.families ?? [])
                }),
            limits: limits,
            longRequests: LongRequests(cores: WorkerThreads.coreCount) { WorkerThreads(count: $0) },
            connectionsMax: OpenFiles.serverLimits().connectionsMax,
            operatorPaths: StoreOperations(
                store: store, members: members, plan: settings.cluster, joinServer: backend.joinServer,
                backups: snapshots,
                now: { time.now.seconds }),
            forwarding: forwarding,
            audit: audit, faults: settings.faults, advisor: advisor, writes: settings.writes, flags: settings.flags,
            hasBuiltInObjects: { startup.hasBuiltInObjects })
    }
}

extension PlacementAdvisor: SchedulingAdvisor {}

extension AuditLog {
    fileprivate convenience init(_ settings: AuditSettings, _ time: SystemTime) throws(SettingError) {
        let report: @Sendable (String) -> Void = { Logger(label: "audit").error("\($0)") }
        var backends: [any AuditBackend] = []
        if let log = settings.log {
            do throws(FileError) {
                let file = try AuditLogFile(log.path, log.rotation, now: { time.now })
                backends.append(AuditLogWriter(file, log, report: report))
            } catch { throw SettingError("--audit-log-path", cause: error) }
        }
        if let webhook = settings.webhook {
            do throws(TLSError) { backends.append(try AuditWebhook(webhook, report: report)) } catch {
                throw SettingError("--audit-webhook-config-file", "\(error)")
            }
        }
        self.init(policy: settings.policy, backends: backends)
    }
}

extension Settings {
    fileprivate var limits: RequestLimits {
        // Priority levels multiply the total by percentages of 32 bits.
        let total = Int(Int32(clamping: requestsMax)) + Int(Int32(clamping: mutatingRequestsMax))
        return hasPriorities && total > 0
            ? RequestLimits(dividing: total) : RequestLimits(reading: requestsMax, changing: mutatingRequestsMax)
    }
}

extension Registry {
    fileprivate var gauges: [Metrics.Gauge] {
        [
            Metrics.Gauge(
                "martlet_unreadable_objects",
                "Stored objects that cannot be decoded. Lists that include them fail.",
                Int64(unreadableCount)),
            Metrics.Gauge(
                "martlet_store_cut_off", "Whether this server has confirmed no linearizable read lately.",
                cutOffProblem == nil ? 0 : 1),
        ]
    }
}

extension Store {
    /// Gauges of the store and its members, with etcd's names.
    fileprivate var gauges: [Metrics.Gauge] {
        var gauges = [
            Metrics.Gauge(
                "etcd_debugging_mvcc_current_revision", "The store's revision.", revision.number),
            Metrics.Gauge(
                "etcd_mvcc_db_total_size_in_bytes", "Bytes of the log's files.", Int64(logBytes)),
            Metrics.Gauge(
                "etcd_mvcc_db_total_size_in_use_in_bytes",
                "Bytes of all objects, without history.", Int64(dataBytes)),
            Metrics.Gauge(
                "martlet_store_full",
                "Whether the store rejects writes that add data, because of its quota or a full disk.",
                [.diskFull, .quotaExceeded].contains(writability) || isUpstreamFull ? 1 : 0),
            Metrics.Gauge("martlet_store_etcd_full", "Whether etcd has reached its quota.", isUpstreamFull ? 1 : 0),
            Metrics.Gauge(
                "martlet_store_keys_examined_total",
                "Keys scanned by lists and other range reads.", Int64(keysExamined)),
            Metrics.Gauge(
                "martlet_store_damage_found_total",
                "Corrupt log records found.", Int64(damageFound)),
            Metrics.Gauge(
                "martlet_store_scrubbed_bytes_total",
                "Bytes of the log that were checked for corruption.", Int64(scrubbedBytes)),
            Metrics.Gauge(
                "martlet_store_differences_found_total",
                "Consistency checks in which members had different data at one revision.",
                Int64(differencesFound)),
            Metrics.Gauge("martlet_store_on_etcd", "Whether the store is a copy of an etcd.", isCopy ? 1 : 0),
            Metrics.Gauge("martlet_store_history_bytes", "Bytes of earlier versions of objects.", Int64(historyBytes)),
            Metrics.Gauge(
                "martlet_store_early_compactions_total", "Compactions for lack of disk space.", Int64(earlyCompactions)),
        ]
        if let disk = diskSpace {
            gauges += [
                Metrics.Gauge(
                    "martlet_store_disk_size_bytes", "Size of the log's file system.", Int64(disk.totalBytes)),
                Metrics.Gauge(
                    "martlet_store_disk_free_bytes", "Free space on the log's file system.", Int64(disk.freeBytes)),
            ]
        }
        if let quotaBytes {
            gauges.append(
                Metrics.Gauge(
                    "etcd_server_quota_backend_bytes",
                    "Bytes of objects above which the store rejects writes that add data.",
                    Int64(quotaBytes)))
            gauges.append(
                Metrics.Gauge(
                    "martlet_store_quota_bytes", "The store's quota, under a name that kube-prometheus does not drop.",
                    Int64(quotaBytes)))
        }
        guard let status = memberStatus else { return gauges }
        gauges += [
            Metrics.Gauge(
                "etcd_server_has_leader", "Whether a leader is known.",
                status.leader == nil ? 0 : 1),
            Metrics.Gauge(
                "etcd_server_is_leader", "Whether this member is the leader.",
                status.leader == status.me ? 1 : 0),
            Metrics.Gauge(
                "etcd_server_leader_changes_seen_total",
                "The Raft term, which is an upper bound on leader changes.",
                Int64(clamping: status.term)),
            Metrics.Gauge(
                "etcd_server_proposals_committed_total", "The Raft commit index.",
                Int64(clamping: status.committedIndex)),
            Metrics.Gauge(
                "martlet_store_compared_revision",
                "On the leader, the newest revision at which a majority was verified to have the same data.",
                status.comparedRevision.number),
            Metrics.Gauge(
                "martlet_store_members_silent",
                "On the leader, the members that have not responded within an election timeout.",
                Int64(status.members.count { $0.progress?.isHeard == false })),
            Metrics.Gauge(
                "martlet_store_peer_faults_total",
                "Protocol violations by other members.",
                Int64(status.faultCount)),
        ]
        return gauges
    }
}
