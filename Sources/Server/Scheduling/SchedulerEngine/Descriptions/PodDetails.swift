/// The properties of a pod that only strategies read.
public final class PodDetails: Hashable, Sendable {
    public let limits: ResourceAmounts
    public let annotations: Labels

    public init(limits: ResourceAmounts, annotations: Labels) {
        self.limits = limits
        self.annotations = annotations
    }

    public static func == (one: PodDetails, other: PodDetails) -> Bool {
        one.limits == other.limits && one.annotations == other.annotations
    }

    public func hash(into hasher: inout Hasher) {
        hasher.combine(limits)
        hasher.combine(annotations)
    }
}
