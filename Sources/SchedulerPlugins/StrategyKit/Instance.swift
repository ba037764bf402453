public import CSchedulerABI

/// Implements the functions of the plugin interface for a strategy.
@safe public struct Instance {
    fileprivate let score: (StrategyInput, UnsafeMutablePointer<Int32>) -> Void
    fileprivate let rescore: (StrategyInput, UnsafeBufferPointer<UInt32>, UnsafeMutablePointer<Int32>) -> Void
    fileprivate let explain: (Int, StrategyInput, UnsafeMutablePointer<martlet_score_part>, Int) -> Int
    fileprivate let scoreDevices: (Int, StrategyInput, UnsafeMutablePointer<Int32>) -> Void
    fileprivate let nodeLabels: [CString]
    fileprivate let podLabels: [CString]
    fileprivate let selfTest: () -> StaticString?
    fileprivate let weights: martlet_weights?
    fileprivate let furtherReads: UInt64

    public init(_ strategy: some Strategy) {
        unsafe score = { unsafe strategy.prepared(for: $0).scoreAll($0, $1) }
        unsafe rescore = { unsafe strategy.prepared(for: $0).scoreSome($0, $1, $2) }
        unsafe explain = { unsafe strategy.prepared(for: $1).explain($0, $1, $2, capacity: $3) }
        unsafe scoreDevices = { unsafe strategy.prepared(for: $1).scoreDevices(on: $0, $1, $2) }
        nodeLabels = strategy.nodeLabels.map { CString($0) }
        podLabels = strategy.podLabels.map { CString($0) }
        selfTest = { strategy.selfTest() }
        weights = strategy.kubernetesWeights
        furtherReads = strategy.furtherReads
    }

    /// Implements a strategy's `plugin_create`: applies the configuration to `strategy`, which has its default
    /// values, and allocates an instance on the heap.
    public static func create(
        _ strategy: some Strategy, _ config: UnsafePointer<CChar>?,
        _ count: UInt64,
        _ instance: UnsafeMutablePointer<UnsafeMutableRawPointer?>?,
        _ error: UnsafeMutablePointer<CChar>?,
        _ capacity: UInt64
    ) -> Int32 {
        guard let config = unsafe config, let instance = unsafe instance else {
            return MARTLET_FAILED
        }
        let bytes = unsafe UnsafeRawBufferPointer(start: config, count: Int(clamping: count))
        var strategy = strategy
        var reader = unsafe ConfigReader(bytes.assumingMemoryBound(to: UInt8.self))
        if let problem = reader.read(into: &strategy) {
            return unsafe fail(problem, followedBy: reader.faultyName, error, capacity)
        }
        let made = UnsafeMutablePointer<Instance>.allocate(capacity: 1)
        unsafe made.initialize(to: strategy.instance)
        unsafe instance.pointee = UnsafeMutableRawPointer(made)
        return MARTLET_OK
    }

    fileprivate static func of(_ instance: UnsafeMutableRawPointer?) -> Instance? {
        unsafe instance?.assumingMemoryBound(to: Instance.self).pointee
    }
}

/// A NUL-terminated string at a fixed address.
@safe private final class CString {
    let start: UnsafeMutablePointer<CChar>

    init(_ bytes: [UInt8]) {
        unsafe start = .allocate(capacity: bytes.count + 1)
        for index in bytes.indices { unsafe start[index] = CChar(bitPattern: bytes[index]) }
        unsafe start[bytes.count] = 0
    }

    deinit { unsafe start.deallocate() }
}

@c(plugin_destroy)
public func destroy(_ instance: UnsafeMutableRawPointer?) {
    guard let made = unsafe instance?.assumingMemoryBound(to: Instance.self) else { return }
    unsafe made.deinitialize(count: 1)
    unsafe made.deallocate()
}

@c(plugin_self_test)
public func selfTest(
    _ instance: UnsafeMutableRawPointer?, _ error: UnsafeMutablePointer<CChar>?,
    _ capacity: UInt64
) -> Int32 {
    guard let instance = unsafe Instance.of(instance) else { return MARTLET_FAILED }
    guard let problem = instance.selfTest() else { return MARTLET_OK }
    return unsafe fail(problem, error, capacity)
}

@c(plugin_score)
public func score(
    _ instance: UnsafeMutableRawPointer?, _ nodes: UnsafePointer<martlet_nodes>?,
    _ pod: UnsafePointer<martlet_pod>?,
    _ scores: UnsafeMutablePointer<Int32>?
) -> Int32 {
    guard let instance = unsafe Instance.of(instance), let nodes = unsafe nodes,
        let pod = unsafe pod, let scores = unsafe scores
    else { return MARTLET_FAILED }
    unsafe instance.score(StrategyInput(nodes, pod), scores)
    return MARTLET_OK
}

@c(plugin_rescore)
public func rescore(
    _ instance: UnsafeMutableRawPointer?, _ nodes: UnsafePointer<martlet_nodes>?,
    _ pod: UnsafePointer<martlet_pod>?, _ dirty: UnsafePointer<UInt32>?,
    _ count: UInt32, _ scores: UnsafeMutablePointer<Int32>?
) -> Int32 {
    guard let instance = unsafe Instance.of(instance), let nodes = unsafe nodes,
        let pod = unsafe pod, let scores = unsafe scores
    else { return MARTLET_FAILED }
    let touched = unsafe UnsafeBufferPointer(start: dirty, count: dirty == nil ? 0 : Int(count))
    unsafe instance.rescore(StrategyInput(nodes, pod), touched, scores)
    return MARTLET_OK
}

@c(plugin_explain)
public func explain(
    _ instance: UnsafeMutableRawPointer?, _ nodes: UnsafePointer<martlet_nodes>?,
    _ pod: UnsafePointer<martlet_pod>?, _ node: UInt32,
    _ parts: UnsafeMutablePointer<martlet_score_part>?, _ capacity: UInt32,
    _ count: UnsafeMutablePointer<UInt32>?
) -> Int32 {
    guard let instance = unsafe Instance.of(instance), let nodes = unsafe nodes,
        let pod = unsafe pod, let parts = unsafe parts, let count = unsafe count
    else { return MARTLET_FAILED }
    let input = unsafe StrategyInput(nodes, pod)
    guard input.nodes.contains(Int(node)), input.isFeasible(Int(node)) else {
        return MARTLET_FAILED
    }
    unsafe count.pointee =
        UInt32(instance.explain(Int(node), input, parts, Int(capacity)))
    return MARTLET_OK
}

@c(plugin_weights)
public func weights(_ instance: UnsafeMutableRawPointer?, _ weights: UnsafeMutablePointer<martlet_weights>?) -> Int32 {
    guard let known = unsafe Instance.of(instance)?.weights, let weights = unsafe weights,
        unsafe weights.pointee.size >= MemoryLayout<martlet_weights>.size
    else { return MARTLET_FAILED }
    unsafe weights.pointee = known
    return MARTLET_OK
}

@c(plugin_reads)
public func reads(_ instance: UnsafeMutableRawPointer?, _ capabilities: UInt64) -> UInt64 {
    unsafe capabilities | (Instance.of(instance)?.furtherReads ?? 0)
}

@c(plugin_label_keys)
public func labelKeys(_ instance: UnsafeMutableRawPointer?, _ keys: UnsafeMutablePointer<martlet_label_keys>?) {
    guard let instance = unsafe Instance.of(instance), let keys = unsafe keys?.pointee else { return }
    for (index, key) in instance.nodeLabels.enumerated() { unsafe keys.of_nodes[index] = UnsafePointer(key.start) }
    for (index, key) in instance.podLabels.enumerated() { unsafe keys.of_pods[index] = UnsafePointer(key.start) }
}

@c(plugin_score_devices)
public func scoreDevices(
    _ instance: UnsafeMutableRawPointer?, _ nodes: UnsafePointer<martlet_nodes>?,
    _ pod: UnsafePointer<martlet_pod>?, _ node: UInt32, _ scores: UnsafeMutablePointer<Int32>?
) -> Int32 {
    guard let instance = unsafe Instance.of(instance), let nodes = unsafe nodes,
        let pod = unsafe pod, let scores = unsafe scores
    else { return MARTLET_FAILED }
    unsafe instance.scoreDevices(Int(node), StrategyInput(nodes, pod), scores)
    return MARTLET_OK
}

private func fail(
    _ sentence: StaticString, followedBy name: [UInt8] = [], _ error: UnsafeMutablePointer<CChar>?,
    _ capacity: UInt64
) -> Int32 {
    guard let error = unsafe error, capacity > 0 else { return MARTLET_FAILED }
    let length = sentence.utf8CodeUnitCount
    let count = min(length + name.count, Int(clamping: capacity) - 1)
    for index in 0..<count {
        unsafe error[index] = CChar(bitPattern: index < length ? sentence.utf8Start[index] : name[index - length])
    }
    unsafe error[count] = 0
    return MARTLET_FAILED
}
