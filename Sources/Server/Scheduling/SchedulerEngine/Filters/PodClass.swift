/// All properties of a pod that affect its scheduling.
struct PodClassKey: Hashable {
    var demand: NodeDemand
    var requests: PodRequests
    var hostPorts: [HostPort]
    var priority: Int32
    var mayPreempt: Bool
    var namespace: String
    /// Those that selectors read.
    var labels: Labels
    var owner: String?
    var isReplica: Bool
    var isLongRunning: Bool
    var interPodRules: InterPodRules
    var volumes: PodVolumes
    var devices: DeviceDemand?
    var images: PodImages
    var schedulerName: String
    /// Those that a strategy reads.
    var details: PodDetails?

    init(_ pod: PodDescription, _ relevant: RelevantLabels) {
        demand = pod.demand
        requests = pod.requests
        hostPorts = pod.hostPorts
        priority = pod.priority
        mayPreempt = pod.mayPreempt
        namespace = pod.name.namespace
        labels = relevant.select(from: pod.labels)
        owner = pod.owner
        isReplica = pod.isReplica
        isLongRunning = pod.isLongRunning
        interPodRules = pod.interPodRules
        volumes = pod.volumes
        devices = pod.devices
        images = pod.images
        schedulerName = pod.schedulerName
        details = pod.details.flatMap(relevant.select(from:))
    }
}

/// Pods with the same ``PodClassKey``. Nodes are filtered and scored once for all of them.
final class PodClass {
    let key: PodClassKey
    /// The same for all classes with this key, in this process.
    private(set) lazy var digest: Int = key.hashValue
    let profile: SchedulerProfile
    /// Its rules for other pods, as far as the profile applies them, or the profile's defaults.
    let rules: InterPodRules
    /// Whether its pods are spread over hosts and zones, as it has no constraints.
    let isSpreadByDefault: Bool
    /// ``NodeDemand/nodeNames``, computed once.
    let nodeNames: Set<String>?
    /// Resources that devices provide on nodes that do not have them.
    let delegatedResources: Set<String>
    /// Whether its volumes matter to other pods.
    let sharesVolumes: Bool
    /// Filters with something to check for its pods before they look at nodes.
    private let concernedFilters: [FilterPlugin]
    private let counter: EvaluationCounter
    /// Number of pods in this class.
    var users = 0
    /// Its unschedulable pods, in no order.
    var waiting: [PodEntry] = []
    /// Index of the class among the classes with unschedulable pods.
    var waitingPosition = -1
    /// ``RoomOffers/clock`` at the last rejection that holds for all its pods.
    var declinedAt: UInt64 = 0
    /// Its index in ``NodeTable/podsByClass``; -1 while none of its pods is on a node.
    var placedIndex = -1
    /// What ``InterPodIndex`` has found for the class, and the version of the index.
    var termsAgainst: (version: UInt64, terms: [TermCarriers])?
    var termsScoring: (version: UInt64, terms: [TermCarriers])?
    var group: (version: UInt64, key: PodCounter.Key?)?
    var workloads: (version: UInt64, keys: [PodCounter.Key])?
    /// All labels of one of its pods, which others are likely to have too.
    private var labelsOfAPod: Labels?
    /// The name of its pods' controller.
    private var ownerName: String = ""
    /// In the last attempt, pods on nodes violated a rule, or required pods were missing.
    var isBlockedByPods = false
    /// A change since the last attempt may have unblocked its pods.
    var mayBeUnblocked = false
    /// After such a change it still fits nowhere, but a preemption may now help.
    var mayHaveVictims = false
    /// Until this time, the next search for such victims waits for the active pods.
    var nextVictimSearch: Duration = .zero
    /// The results for all nodes, while they are cached.
    var cache: ClassCache?
    /// The results that it shares with other classes, while they are cached.
    weak var demandCache: DemandCache?
    weak var requestCache: RequestCache?

    init(_ key: PodClassKey, _ profile: SchedulerProfile, _ counter: EvaluationCounter) {
        (self.key, self.profile, self.counter) = (key, profile, counter)
        (rules, isSpreadByDefault) = (profile.rules(of: key), profile.isSpreadByDefault(key))
        nodeNames = key.demand.nodeNames
        delegatedResources = key.devices?.delegatedResources ?? []
        sharesVolumes = key.volumes != PodVolumes()
        let unused = key.demand.profile.unusedFilters
        concernedFilters = FilterPlugin.allCases.filter { [rules] in !unused.contains($0) && $0.hasWork(for: key, rules)
        }
    }

    /// The Deployment of its pods; nil if they have none.
    var workloadName: PodName? {
        labelsOfAPod?.deploymentName(ofOwner: ownerName).map { PodName(key.namespace, $0) }
    }

    /// Counts an attempt to schedule one of its pods.
    func countAttempt() { counter.evaluations.count(concernedFilters) }

    /// Returns the description of a pod of this class. Equal values are replaced by those of the class, to
    /// share memory.
    func sharing(_ pod: PodDescription) -> PodDescription {
        var pod = pod
        ownerName = pod.mobility.ownerName
        if let known = labelsOfAPod, known == pod.labels { pod.labels = known } else { labelsOfAPod = pod.labels }
        pod.demand = key.demand
        pod.requests = key.requests
        pod.hostPorts = key.hostPorts
        pod.owner = key.owner
        pod.interPodRules = key.interPodRules
        pod.volumes = key.volumes
        pod.devices = key.devices
        pod.images = key.images
        return pod
    }
}

extension PodClass: Hashable {
    static func == (one: PodClass, other: PodClass) -> Bool { one === other }

    func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(self)) }
}
