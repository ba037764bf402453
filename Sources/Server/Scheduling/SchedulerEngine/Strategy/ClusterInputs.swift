internal import CSchedulerABI

/// The parts of a strategy's input that are computed only on demand: devices, the mix of pods, labels and usage.
struct ClusterInputs {
    /// Increases with each change that may affect the scores of all nodes.
    private(set) var version: UInt64 = 0
    private(set) var nodeChanges: NodeChanges?
    var labelKeys = LabelKeys()
    private var devices: DeviceInput?
    private var mix: MixInput?
    private var nodeLabels: NodeLabelInput?
    private var podLabels: PodLabelInput?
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
            nodeLabels = NodeLabelInput(labelKeys.ofNodes, table)
            version += 1
        }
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
    }

    /// Adds the selected labels of a class to `description`. They are valid until the next call.
    mutating func describeLabels(
        of pod: PodClass, in description: inout martlet_pod, _ table: borrowing NodeTable, _ counters: inout PodCounters
    ) {
        podLabels = labelKeys.ofPods.isEmpty ? nil : PodLabelInput(labelKeys.ofPods, of: pod, table, &counters)
        unsafe description.labels = podLabels?.labels.base
        unsafe description.label_count = UInt64(labelKeys.ofPods.count)
    }
}
