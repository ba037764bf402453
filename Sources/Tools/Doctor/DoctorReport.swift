import Wire

/// The result of `martlet doctor`: a pure function of what the members have responded.
package struct DoctorReport: Sendable {
    package struct Member: Sendable {
        package let name: String
        package let role: String?
        package let state: String
        package let version: String?
        package let url: String?
    }

    package let members: [Member]
    package let findings: [(check: String, finding: Finding)]
    package let largestResources: [ResourceSize]

    init(_ cluster: ClusterObservation) {
        members = cluster.members.map {
            Member(
                name: $0.name, role: $0.listed.role?.rawValue, state: Self.state(of: $0), version: $0.build,
                url: $0.listed.url)
        }
        let checks = [
            ("members", cluster.memberFindings), ("versions", cluster.versionFindings),
            ("settings", cluster.settingFindings), ("certificates", cluster.certificateFindings),
            ("backups", cluster.backupFindings), ("space", cluster.spaceFindings),
            ("webhooks", cluster.webhookFindings),
        ]
        var findings = cluster.accessFindings.merged.map { (check: "access", finding: $0) }
        let unread = cluster.members.filter { $0.metrics == nil }.map(\.name)
        for (check, all) in checks {
            var results = all
            if !unread.isEmpty, results.first?.status == .ok, !["members", "versions", "settings"].contains(check) {
                results[0] = Finding(.ok, "\(results[0].message) (without \(unread.joined(separator: ", ")))")
            }
            findings += (results.isEmpty ? [Finding(.unknown, "not checked")] : results.merged).map { (check, $0) }
        }
        findings += cluster.encryptionFindings.merged.map { (check: "encryption", finding: $0) }
        findings += cluster.controllerFindings.merged.map { (check: "controllers", finding: $0) }
        findings += cluster.strategyFindings.map { (check: "strategy", finding: $0) }
        findings += (cluster.networkFindings + cluster.nodes.networkFindings).merged.map {
            (check: "network", finding: $0)
        }
        findings += cluster.nodes.volumeFindings.map { (check: "volumes", finding: $0) }
        findings += cluster.leftoverFindings.map { (check: "objects", finding: $0) }
        self.findings = findings + cluster.unreadableFindings.merged.map { (check: "objects", finding: $0) }
        largestResources = cluster.largestResources
    }

    private static func state(of member: MemberObservation) -> String {
        if member.silence != nil { return member.listed.isHeard == true ? "not checked" : "unreachable" }
        if member.isolation != nil { return "cut off" }
        return member.failedChecks.map { $0.isEmpty ? "ready" : "not ready" } ?? "unknown"
    }

    package func count(_ status: Finding.Status) -> Int { findings.count { $0.finding.status == status } }

    package var json: [UInt8] {
        func object(_ fields: KeyValuePairs<String, Value>) -> Value { .map(ValueMap(fields)) }
        func text(_ text: String?) -> Value { text.map(Value.string) ?? .null }
        let members = members.map {
            object([
                "name": text($0.name), "role": text($0.role), "state": text($0.state), "version": text($0.version),
                "url": text($0.url),
            ])
        }
        let findings = findings.map { check, finding in
            object([
                "check": text(check), "status": text(finding.status.rawValue), "message": text(finding.message),
                "remedy": text(finding.remedy), "members": .list(finding.members.map(Value.string)),
            ])
        }
        let resources = largestResources.map {
            object(["resource": text($0.name), "objects": .int($0.objects), "bytes": .int($0.bytes)])
        }
        return object([
            "needsAction": .bool(count(.problem) > 0), "complete": .bool(count(.unknown) == 0),
            "members": .list(members), "findings": .list(findings), "largestResources": .list(resources),
        ]).json
    }
}
