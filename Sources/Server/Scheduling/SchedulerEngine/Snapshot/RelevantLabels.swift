/// The keys of pod labels that some selector reads, and the details that a strategy reads.
///
/// Pods that differ only in other labels, such as the index of a StatefulSet's pod, are alike to the scheduler.
struct RelevantLabels {
    /// Above this number, all labels count.
    static let keysMax = 256

    private var keys: Set<String> = []
    private var areAllRelevant = false
    var annotationKeys: Set<String> = []
    var hasLimits = false

    /// - Returns: Whether there is a new key, so that pods must be compared again.
    mutating func add(_ new: some Collection<String>) -> Bool {
        guard !areAllRelevant, !new.allSatisfy(keys.contains) else { return false }
        keys.formUnion(new)
        if keys.count > Self.keysMax { (areAllRelevant, keys) = (true, []) }
        return true
    }

    func select(from labels: Labels) -> Labels {
        if areAllRelevant || labels.sorted.allSatisfy({ keys.contains($0.key) }) { return labels }
        return Labels(sorted: labels.sorted.filter { keys.contains($0.key) })
    }

    func select(from details: PodDetails) -> PodDetails? {
        guard hasLimits || !annotationKeys.isEmpty else { return nil }
        return PodDetails(
            limits: hasLimits ? details.limits : ResourceAmounts(),
            annotations: Labels(sorted: details.annotations.sorted.filter { annotationKeys.contains($0.key) }))
    }
}
