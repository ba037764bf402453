import APIClient
import Authentication
import Authorization
import CEL
import Kubernetes
import Logging
import PKI
import Posix
import Registry
import SimulatedNodes
import Store
import Transport
import Webhooks
import Wire

extension Registry {
    convenience init(
        _ settings: Settings, _ tokenKeys: TokenKeys, _ store: Store, _ members: MemberDirectory, _ time: SystemTime
    ) throws {
        TimeZoneDatabase.use(TimeZones.find)
        var admission = settings.admission
        let webhookClient: any WebhookClient =
            admission.isIsolated
            ? IsolatedNetwork() : HTTPWebhookClient(egress: settings.clusterEgress, users: settings.webhookUsers)
        admission.webhookClient = webhookClient
        if !settings.expectsRealNodes {
            let ownership: NodeOwnership = settings.nodeOwnership
            admission.simulatesPods = { [count = settings.simulatedNodes, prefix = settings.nodeTemplate.namePrefix] in
                ownership.simulatesPods(on: $0, count: count, namePrefix: prefix)
            }
        }
        let key = tokenKeys.signing
        var environment: Environment = .system(time)
        environment.recipeUse = settings.recipeUse
        if settings.runsControllers { environment.quotaWaitMax = .seconds(2) }
        environment.encryption = settings.encryption?.encryption
        environment.otherMembers = members
        // An etcd enforces its own limit, which may be higher.
        if settings.etcd != nil { environment.objectBytesMax = .max }
        try self.init(
            store: store, environment: environment, serviceRange: settings.services ?? .standard,
            nodePorts: settings.nodePorts,
            authorizer: Authorizer(settings.authorization.chain),
            tokens: TokenRequests(
                issuer: settings.serviceAccountIssuers[0], audiences: settings.audiences,
                lifetime: settings.tokenLifetime
            ) {
                claims in
                try JSONWebToken.sign(claims: claims.json, key: key)
            }, admission: admission, optionalAPIs: settings.optionalAPIs,
            // Those of simulated nodes are there at once; kubelets are asked later.
            showsMetrics: settings.runsControllers && settings.simulatedNodes > 0)
        onUnreadable { Logger(label: "store").error("\($0)") }
    }
}

extension Registry.Environment {
    static func system(_ time: SystemTime) -> Registry.Environment {
        Registry.Environment(
            now: { time.now }, makeUID: SecureRandom.uuid, random: SecureRandom.number,
            isTimeZone: { TimeZones.find($0) != nil })
    }
}
