/// The calls of a strategy that have failed since it was loaded.
public struct FailedCalls: Equatable, Sendable {
    public var count: Int
    /// The last failure of the strategy's code, with the pod that it was called for.
    public var cause: PluginRefusal
    /// What followed from it for the pod, if the strategy decides.
    public var effect: String
    /// The time of the last failed call on the host's clock, and in seconds since 1970.
    public var lastAt: Duration
    public var lastAtSeconds: Int64
}
