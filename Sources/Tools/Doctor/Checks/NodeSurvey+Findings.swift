import Kubernetes
import SetupNodes
import Wire

extension NodeSurvey {
    private static let namesMax: Int = 5

    var networkFindings: [Finding] {
        var findings: [Finding] = nodesOfSetup.compactMap { node in
            guard let others = node.annotation(SetupAnnotations.unroutedNodes) else { return nil }
            let list: String = Self.list(others.split(separator: ",").map(String.init))
            return Finding(
                .problem, "the pods of node \(Self.name(of: node)) cannot reach those of \(list), in another subnet",
                remedy: "If the nodes share a subnet, run martlet setup --node-ip with their addresses in it. "
                    + "Otherwise install a network plugin (docs/nodes.md).")
        }
        for node in realNodes {
            for line in node.annotation(SetupAnnotations.problems)?.split(separator: "\n") ?? [] {
                let text: String = line.filter { $0 >= " " }
                findings.append(
                    Finding(
                        .problem, "on node \(Self.name(of: node)), \(text)",
                        remedy: "Correct it on that machine. journalctl -u martlet-network has the details."))
            }
        }
        if !policies.isEmpty {
            findings.append(
                Finding(
                    .note,
                    "the pod network of martlet setup does not enforce NetworkPolicies: "
                        + Self.list(policies.map(Self.name(of:))),
                    remedy: "If you rely on them, install a network plugin that does (docs/nodes.md)."))
        }
        guard !unread.isEmpty else { return findings }
        return findings + [Finding(.note, "not checked, because they cannot be listed: \(Self.list(unread))")]
    }

    /// Names the volumes that an earlier version of the built-in provisioner has tied to no node.
    var volumeFindings: [Finding] {
        let untied: [String] = volumes.filter { volume in
            volume.annotation("pv.kubernetes.io/provisioned-by") == "martlet.dev/host-path"
                && volume.field("spec").field("hostPath") != .null
                && volume.field("spec").field("hostPath").text("type") != "Directory"
                && volume.field("spec").field("nodeAffinity") == .null
        }.map { volume in
            let claim: Value = volume.field("spec").field("claimRef")
            guard let name = claim.text("name") else { return Self.name(of: volume) }
            return "\(Self.name(of: volume)) (\(claim.text("namespace") ?? "")/\(name))"
        }
        guard !untied.isEmpty else { return [] }
        return [
            Finding(
                .problem,
                "these volumes are inside /var/lib/martlet, and a pod on another node finds them empty: "
                    + untied.sorted().joined(separator: ", "),
                remedy: "Copy their files to new claims (docs/reference/setup.md).")
        ]
    }

    private static func name(of object: Value) -> String {
        ["namespace", "name"].compactMap(object.field("metadata").text).joined(separator: "/")
    }

    private static func list(_ names: [String]) -> String {
        let rest: String = names.count > namesMax ? " and \(names.count - namesMax) more" : ""
        return names.sorted().prefix(namesMax).joined(separator: ", ") + rest
    }
}
