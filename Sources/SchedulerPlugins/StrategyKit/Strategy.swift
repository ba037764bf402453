public import CSchedulerABI

/// One part of a node's score.
public struct Part {
    public var name: StaticString
    public var weight: Int64
    public var raw: Int64
    /// Usually from 0 to 100.
    public var normalized: Int64

    public init(_ name: StaticString, weight: Int64, raw: Int64, normalized: Int64) {
        self.name = name
        self.weight = weight
        self.raw = raw
        self.normalized = normalized
    }
}

/// A strategy whose score is a weighted sum of parts.
///
/// There are two kinds of parts: those that depend only on the node and the class of pods, and those that
/// compare the feasible nodes. The sum of the first kind is stored in the notes, and computed again only for
/// nodes that changed.
///
/// All strategies share one implementation of the interface's functions, so that `explain` always matches
/// `score`.
public protocol Strategy {
    /// Data about all feasible nodes that is needed to compare them.
    associatedtype Overview

    /// Sets a weight. - Returns: false if the name is unknown.
    mutating func set(_ name: ConfigName, to value: Int64) -> Bool

    /// The name of the setting whose value is a label key; nil if there is none.
    static var labelSetting: StaticString? { get }
    /// Sets the value of ``labelSetting``.
    mutating func select(label key: [UInt8])
    /// The name of the setting whose value is true or false; nil if there is none.
    static var flagSetting: StaticString? { get }
    /// Sets the value of ``flagSetting``.
    mutating func setFlag(_ isSet: Bool)
    /// Why the settings do not go together; nil if they do.
    var problem: StaticString? { get }
    /// The instance for its settings, which may run another strategy.
    var instance: Instance { get }
    /// What it reads beyond the capabilities of its library.
    var furtherReads: UInt64 { get }
    /// The keys of the labels that it reads, in UTF-8.
    var nodeLabels: [[UInt8]] { get }
    var podLabels: [[UInt8]] { get }

    /// Computes what all nodes share. Called on a copy, before each use of an input.
    mutating func prepare(_ input: StrategyInput)
    /// Scores a device of the selected node; higher is better.
    func score(device: Int, on node: Int, _ input: StrategyInput) -> Int32

    /// Calls `body` with each part that depends only on the node.
    func forEachOwnPart(_ node: Int, _ input: StrategyInput, _ body: (Part) -> Void)
    /// Whether there are parts that compare nodes for this class of pods.
    func compares(_ input: StrategyInput) -> Bool
    /// Returns the data that is computed once before nodes are compared.
    func overview(_ input: StrategyInput) -> Overview
    /// Adds a feasible node to the overview.
    ///
    /// - Returns: A value that is expensive to compute. It is passed to `forEachComparedPart`.
    func include(_ node: Int, _ input: StrategyInput, _ overview: inout Overview) -> Int32
    /// Calls `body` with each part that compares the node with the others.
    func forEachComparedPart(
        _ node: Int, _ kept: Int32, _ input: StrategyInput,
        _ overview: Overview, _ body: (Part) -> Void)
    /// Whether the compared parts are 0 on all nodes, so that only an explanation needs them.
    func comparesNothing(_ input: StrategyInput) -> Bool
    /// The node that is used only if no other is feasible. Its score is 0, so all others must have a higher one.
    func avoidedNode(_ input: StrategyInput) -> Int?
    /// The weights with which the score is the sum of Kubernetes' own scores; nil if it is not.
    var kubernetesWeights: martlet_weights? { get }
    /// Returns nil, or a sentence that describes an arithmetic error of this build.
    func selfTest() -> StaticString?
}

extension Strategy {
    public var kubernetesWeights: martlet_weights? { nil }
    public static var labelSetting: StaticString? { nil }
    public static var flagSetting: StaticString? { nil }
    public var problem: StaticString? { nil }
    public var instance: Instance { Instance(self) }
    public var furtherReads: UInt64 { 0 }
    public var nodeLabels: [[UInt8]] { [] }
    public var podLabels: [[UInt8]] { [] }

    public mutating func set(_ name: ConfigName, to value: Int64) -> Bool { false }
    public mutating func select(label key: [UInt8]) {}
    public mutating func setFlag(_ isSet: Bool) {}
    public mutating func prepare(_ input: StrategyInput) {}
    public func score(device: Int, on node: Int, _ input: StrategyInput) -> Int32 { 0 }
    public func avoidedNode(_ input: StrategyInput) -> Int? { nil }
    public func comparesNothing(_ input: StrategyInput) -> Bool { false }

    func prepared(for input: StrategyInput) -> Self {
        var copy = self
        copy.prepare(input)
        return copy
    }

    func scoreDevices(on node: Int, _ input: StrategyInput, _ scores: UnsafeMutablePointer<Int32>) {
        let devices = input.devices(on: node)
        for device in devices { unsafe scores[device - devices.lowerBound] = score(device: device, on: node, input) }
    }

    public func scoreAll(_ input: StrategyInput, _ scores: UnsafeMutablePointer<Int32>) {
        // The compiler knows that writing a note does not change these copies.
        let (strategy, input) = (copy self, copy input)
        for node in input.nodes where input.isFeasible(node) {
            unsafe input.notes[node] = strategy.ownScore(node, input)
        }
        unsafe completeScores(input, scores)
    }

    public func scoreSome(
        _ input: StrategyInput, _ dirty: UnsafeBufferPointer<UInt32>,
        _ scores: UnsafeMutablePointer<Int32>
    ) {
        for index in dirty.indices {
            let node = unsafe Int(dirty[index])
            guard input.nodes.contains(node), input.isFeasible(node) else { continue }
            unsafe input.notes[node] = ownScore(node, input)
        }
        unsafe completeScores(input, scores)
    }

    /// Writes all scores, because the last ones may contain parts that no longer apply.
    private func completeScores(_ input: StrategyInput, _ scores: UnsafeMutablePointer<Int32>) {
        if compares(input), !comparesNothing(input) {
            unsafe compareAll(input, scores)
        } else {
            // Embedded Swift's `update(from:count:)` calls a function for each element.
            let byteCount: Int = input.nodes.count * MemoryLayout<Int32>.stride
            unsafe UnsafeMutableRawPointer(scores).copyMemory(from: input.notes, byteCount: byteCount)
        }
        if let avoided = avoidedNode(input) { unsafe scores[avoided] = 0 }
    }

    private func compareAll(_ input: StrategyInput, _ scores: UnsafeMutablePointer<Int32>) {
        var overview = overview(input)
        for node in input.nodes where input.isFeasible(node) {
            unsafe scores[node] = include(node, input, &overview)
        }
        for node in input.nodes where input.isFeasible(node) {
            var sum = unsafe Int64(input.notes[node])
            let kept = unsafe scores[node]
            forEachComparedPart(node, kept, input, overview) {
                sum &+= $0.weight &* $0.normalized
            }
            unsafe scores[node] = Int32(truncatingIfNeeded: sum)
        }
    }

    /// Strategies limit their parts, so that the sum is a valid score.
    @inline(__always)
    private func ownScore(_ node: Int, _ input: StrategyInput) -> Int32 {
        var sum: Int64 = 0
        forEachOwnPart(node, input) { sum &+= $0.weight &* $0.normalized }
        return Int32(truncatingIfNeeded: sum)
    }

    /// Writes the parts of one node's score. - Returns: the number of parts.
    public func explain(
        _ node: Int, _ input: StrategyInput,
        _ parts: UnsafeMutablePointer<martlet_score_part>,
        capacity: Int
    ) -> Int {
        let step = unsafe Int(parts.pointee.size)
        guard capacity > 0, unsafe step >= MemoryLayout<martlet_score_part>.size else { return 0 }
        let bytes = UnsafeMutableRawPointer(parts)
        var count = 0
        var sum: Int64 = 0
        let write = { (part: Part) in
            sum &+= part.weight &* part.normalized
            guard count < capacity else { return }
            // The host's struct may be larger than this one, so its size is the distance between elements.
            let place = unsafe (bytes + count * step)
                .assumingMemoryBound(to: martlet_score_part.self)
            unsafe place.pointee.weight = Int32(clamping: part.weight)
            unsafe place.pointee.name = part.name.utf8Start.withMemoryRebound(
                to: CChar.self, capacity: 1
            ) { unsafe $0 }
            unsafe place.pointee.raw = part.raw
            unsafe place.pointee.normalized = part.normalized
            count += 1
        }
        forEachOwnPart(node, input, write)
        if compares(input) { explainComparison(node, input, write) }
        if node == avoidedNode(input) {
            write(Part("ReplicasApart", weight: 1, raw: input.ownerPods(node), normalized: -sum))
        }
        return count
    }

    private func explainComparison(_ node: Int, _ input: StrategyInput, _ write: (Part) -> Void) {
        var overview = overview(input)
        var kept: Int32 = 0
        for other in input.nodes where input.isFeasible(other) {
            let number = include(other, input, &overview)
            if other == node { kept = number }
        }
        forEachComparedPart(node, kept, input, overview, write)
    }
}

/// For strategies whose compared parts the host has normalized.
extension Strategy where Overview == Void {
    @inline(__always)
    public func overview(_ input: StrategyInput) {}

    @inline(__always)
    public func include(_ node: Int, _ input: StrategyInput, _ overview: inout Void) -> Int32 { 0 }
}
