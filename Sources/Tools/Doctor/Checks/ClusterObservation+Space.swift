/// The stored objects of one resource.
package struct ResourceSize: Equatable, Sendable {
    /// As kubectl takes it: `deployments.apps`.
    package let name: String
    package let objects: Int64
    package let bytes: Int64
}

extension ClusterObservation {
    private static let resourcesMax: Int = 5
    private static let used: String = "etcd_mvcc_db_total_size_in_use_in_bytes"
    private static let quota: String = "etcd_server_quota_backend_bytes"
    private static let free: String = "martlet_store_disk_free_bytes"
    /// On a large disk, a small share is enough.
    private static let ampleFreeBytes: Int64 = 2 << 30

    /// From the member with the newest revision, largest first.
    var largestResources: [ResourceSize] {
        let revision = "etcd_debugging_mvcc_current_revision"
        let pages = measured.map(\.metrics).filter { $0["apiserver_resource_objects"] != nil }
        guard let newest = pages.max(by: { $0[revision] ?? 0 < $1[revision] ?? 0 }) else { return [] }
        let counts = Dictionary(newest.all("apiserver_resource_objects").map { ($0.labels, $0.value) }) { first, _ in
            first
        }
        let sizes = newest.all("apiserver_resource_size_estimate_bytes").filter { $0.value > 0 }
        return sizes.sorted { $0.value > $1.value }.prefix(Self.resourcesMax).map { size in
            let suffix = size["group"].isEmpty ? "" : ".\(size["group"])"
            return ResourceSize(name: size["resource"] + suffix, objects: counts[size.labels] ?? 0, bytes: size.value)
        }
    }

    var spaceFindings: [Finding] {
        var findings = measured.flatMap {
            quotaFindings(at: $0.name, $0.metrics) + diskFindings(at: $0.name, $0.metrics)
        }
        if members.contains(where: \.isOnEtcd) {
            findings.append(Finding(.unknown, "etcd's own size and quota", remedy: "Run etcdctl endpoint status."))
        }
        func values(_ name: String) -> [Int64] { measured.compactMap { $0.metrics[name] } }
        let quota = values(Self.quota).min().map { " of \(Phrase.bytes($0))" } ?? ""
        let free = values(Self.free).min().map { ", and \(Phrase.bytes($0)) of disk space is free" } ?? ""
        return findings.orOK(values(Self.used).max().map { "objects take \(Phrase.bytes($0))\(quota)\(free)" })
    }

    private func quotaFindings(at member: String, _ metrics: MetricsPage) -> [Finding] {
        guard let used = metrics[Self.used], let quota = metrics[Self.quota], quota > 0, used * 100 > quota * 80 else {
            return []
        }
        let usage = "objects take \(used * 100 / quota)% of the quota of \(Phrase.bytes(quota))"
        let resource = largestResources.first?.name ?? "objects"
        return [
            Finding(
                .problem, at: member, used > quota ? "the store is full: \(usage)" : usage,
                remedy: "Stop the client that writes \(resource) and delete some, or raise --quota-backend-bytes.")
        ]
    }

    private func diskFindings(at member: String, _ metrics: MetricsPage) -> [Finding] {
        let remedy = "Free space on the data directory's disk, or enlarge it."
        let used = metrics[Self.used] ?? 0
        if metrics.isPositive("martlet_store_etcd_full") {
            return [
                Finding(
                    .problem, at: member, "etcd is full, and accepts only deletions",
                    remedy:
                        "Delete objects or raise etcd's quota. Then compact, defragment, and run etcdctl alarm disarm."
                )
            ]
        }
        if metrics.isPositive("martlet_store_full"), used <= metrics[Self.quota] ?? .max {
            return [Finding(.problem, at: member, "the disk is full", remedy: remedy)]
        }
        if let free = metrics[Self.free], let size = metrics["martlet_store_disk_size_bytes"], free * 10 < size,
            free < Self.ampleFreeBytes + 2 * used
        {
            return [
                Finding(
                    .problem, at: member, "only \(Phrase.bytes(free)) of the disk's \(Phrase.bytes(size)) is free",
                    remedy: remedy)
            ]
        }
        guard metrics.isPositive("martlet_store_early_compactions_total") else { return [] }
        return [
            Finding(
                .note, at: member, "history has been compacted early to save disk space",
                remedy: "Look for a loop of updates in apiserver_request_total, or enlarge the disk.")
        ]
    }
}
