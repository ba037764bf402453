internal import CSchedulerABI

/// The parts of a strategy's input that are computed only on demand: devices, the mix of pods, labels, annotations,
/// limits and usage.
struct ClusterInputs {
    /// Increases with each change that may affect the scores of all nodes.
    private(set) var version: UInt64 = 0
    private(set) var nodeChanges: NodeChanges?
    var labelKeys = LabelKeys()
    private var devices: DeviceInput?
    private var mix: MixInput?
    private var nodeLabels: NodeLabelInput?
    private var nodeAnnotations: NodeLabelInput?
    private var podLabels: PodLabelInput?
    private var clusterLabels: PodLabelInput?
    private var podAnnotations: CStrings?
    private var limits: LimitsInput?
    /// Nil while no strategy reads it.
    private(set) var usageInput: UsageInput?
    var usage: ClusterUsage = ClusterUsage() { didSet { usageInput = nil } }

    /// Updates what the strategy reads, and adds it to `nodes`.
    mutating func describe(
        in nodes: inout martlet_nodes, reads: UInt64, _ table: borrowing NodeTable,
        _ deviceTable: DeviceTable, _ changes: DeviceChanges
    ) {
        if reads & MARTLET_READS_DEVICES == 0 || deviceTable.drivers.isEmpty {
            devices = nil
        } else if devices?.update(deviceTable, changes, table) != true {
            devices = DeviceInput(deviceTable, changes, table)
            mix = nil
            version += 1
        }
        if reads & MARTLET_READS_MIX == 0 {
            mix = nil
        } else if mix?.isCurrent(table, devices) != true {
            mix = MixInput(table, deviceTable, devices)
            version += 1
        }
        if labelKeys.ofNodes.isEmpty {
            nodeLabels = nil
        } else if nodeLabels?.isCurrent(labelKeys.ofNodes, table) != true {
            nodeLabels = NodeLabelInput(labelKeys.ofNodes, in: \.labels, table)
            version += 1
        }
        if labelKeys.annotationsOfNodes.isEmpty {
            nodeAnnotations = nil
        } else if nodeAnnotations?.isCurrent(labelKeys.annotationsOfNodes, table) != true {
            nodeAnnotations = NodeLabelInput(labelKeys.annotationsOfNodes, in: \.annotations, table)
            version += 1
        }
        if reads & MARTLET_READS_LIMITS == 0 {
            limits = nil
        } else if limits?.fits(table) != true {
            limits = LimitsInput(table)
            version += 1
        }
        limits?.synchronize(with: table)
        if reads & MARTLET_READS_USAGE == 0 {
            usageInput = nil
        } else if usageInput?.fits(table) != true {
            usageInput = UsageInput(usage, table)
            version += 1
        }
        usageInput?.synchronize(with: table)
        if nodeChanges?.update(table, inputsVersion: version) != true {
            nodeChanges = NodeChanges(table, inputsVersion: version)
        }
        unsafe nodes.devices = devices?.base
        unsafe nodes.mix = mix?.base
        unsafe nodes.used = usageInput?.used.base
        unsafe nodes.labels = nodeLabels?.labels.base
        unsafe nodes.label_count = UInt64(labelKeys.ofNodes.count)
        unsafe nodes.limits = limits?.sums.base
        unsafe nodes.annotations = nodeAnnotations?.labels.base
        unsafe nodes.annotation_count = UInt64(labelKeys.annotationsOfNodes.count)
    }

    /// Adds what the strategy reads of a class to `description`. It is valid until the next call.
    mutating func describe(
        _ pod: PodClass, in description: inout martlet_pod, _ table: borrowing NodeTable, _ counters: inout PodCounters
    ) {
        unsafe description.expected_usage = usageInput?.expectedUsage(of: pod).base
        unsafe description.limits = limits?.limits(of: pod).base
        if !labelKeys.ofPods.isEmpty {
            podLabels = PodLabelInput(labelKeys.ofPods, of: pod, table, &counters) {
                .spread($0, namespace: pod.key.namespace)
            }
            unsafe description.labels = podLabels?.labels.base
        }
        if !labelKeys.ofPodsInCluster.isEmpty {
            clusterLabels = PodLabelInput(labelKeys.ofPodsInCluster, of: pod, table, &counters) {
                .selected([PodSelection(namespaces: nil, selector: $0)])
            }
            unsafe description.cluster_labels = clusterLabels?.labels.base
        }
        if !labelKeys.annotationsOfPods.isEmpty {
            podAnnotations = CStrings(labelKeys.annotationsOfPods.map { pod.key.details?.annotations[$0] })
            unsafe description.annotations = podAnnotations?.base
        }
        unsafe description.label_count = UInt64(labelKeys.ofPods.count)
        unsafe description.cluster_label_count = UInt64(labelKeys.ofPodsInCluster.count)
        unsafe description.annotation_count = UInt64(labelKeys.annotationsOfPods.count)
    }
}
