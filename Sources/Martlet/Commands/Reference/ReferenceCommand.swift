import APIClient
import ArgumentParser
import Controllers
import Joining
import Kubernetes
import Monitoring
import Registry
import SchedulerEngine
import SimulatedNodes
import StoreCore
import Wire

/// `martlet reference`: the tables that `tools/reference` gets neither from the help nor from a running server.
///
/// The output is not a stable interface. It must not depend on the machine or the build.
struct ReferenceCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "reference", abstract: "Print tables for the reference manual as JSON.", shouldDisplay: false)

    func run() {
        let metrics: [MetricFamily] = RequestMetrics.shared.families + [Component.leaderFamily([])]
        let parts: [(String, Value)] = [
            ("featureGates", Self.table(Self.featureGates)),
            ("admissionPlugins", Self.table(Self.admissionPlugins)),
            ("controllers", Self.table(Self.controllers)),
            ("limits", Self.table(Self.limits.map { [$0.scope, $0.subject, "\($0.value)"] })),
            ("componentMetrics", .string(metrics.map(\.header).joined())),
        ]
        print(String(decoding: Value.map(ValueMap(parts)).json, as: UTF8.self))
    }

    private static func table(_ rows: [[String]]) -> Value { .list(rows.map { .list($0.map(Value.string)) }) }

    private static func state(_ isOn: Bool) -> String { isOn ? "on" : "off" }

    private static func mark(_ isSet: Bool) -> String { isSet ? "yes" : "" }

    private static var featureGates: [[String]] {
        FeatureGate.all.map { gate in
            let needs: String = gate.needs.joined(separator: ", ")
            return [gate.effect.rawValue, gate.name, gate.stage.rawValue, state(gate.isOnByDefault), needs]
        }
    }

    private static var admissionPlugins: [[String]] {
        AdmissionSettings.plugins.map {
            [$0.name, state($0.isOnByDefault), mark($0.isMutating), mark($0.isConfigurable)]
        }
    }

    private static var controllers: [[String]] {
        ControllerSet.choices.map { [$0.name, $0.alias, $0.hasEffect ? state($0.isOnByDefault) : "no effect"] }
    }

    private static let limits: [(scope: String, subject: String, value: Int)] = [
        ("Requests", "bytes of an object in a request", InputLimits.objectBytesMax),
        ("Requests", "levels of nesting", InputLimits.depthMax),
        ("Requests", "values that the aliases of a YAML document expand to", InputLimits.yamlNodesMax),
        ("Requests", "operations of a JSON patch", JSONPatch.operationsMax),
        ("Requests", "steps of work", Budget.stepsMax),
        ("Requests", "bytes of derived data", Budget.bytesMax),
        ("Store", "bytes of a stored object", InputLimits.storedBytesMax),
        ("Store", "bytes of a key", StoreLimits.keyBytesMax),
        ("Store", "bytes of a transaction", StoreLimits.transactionBytesMax),
        ("Store", "operations of a transaction", StoreLimits.transactionOperationsMax),
        ("Store", "members in --initial-cluster", InitialCluster.membersMax),
        ("Store", "bytes of a member's name", InitialCluster.nameBytesMax),
        ("Store", "join tokens", JoinTokens.countMax),
        ("Scheduler", "tolerations of a pod", PodDescription.rulesMax),
        ("Scheduler", "extended resource requests of a pod", PodDescription.rulesMax),
        ("Scheduler", "persistent volumes of a pod", PodDescription.rulesMax),
        ("Scheduler", "resource claims of a pod", PodDescription.rulesMax),
        ("Scheduler", "pod affinity terms and spread constraints of a pod, together", PodDescription.rulesMax),
        ("Scheduler", "keys and values in a pod's node selectors", PodDescription.selectorSizeMax),
        ("Scheduler", "keys and values in a pod's pod selectors", PodDescription.selectorSizeMax),
        ("Scheduler", "host ports of a pod", PodDescription.hostPortsMax),
        ("Simulated nodes", "nodes that a process creates", NodeTemplate.countMax),
    ]
}
