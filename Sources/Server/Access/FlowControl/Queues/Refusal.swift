/// Why a request is not executed, as metrics name it.
public enum Refusal: String, Sendable {
    /// The level has no queues, and no free seats.
    case concurrencyLimit = "concurrency-limit"
    case queueFull = "queue-full"
    /// It has waited too long, or its client has left.
    case timeout = "time-out"
}
