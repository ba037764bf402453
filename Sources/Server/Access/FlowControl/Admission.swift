/// What was decided about a request.
public struct Admission: Sendable {
    public enum Result: Sendable {
        /// The request may be executed, and has the seats until they are released.
        case admitted(Seats)
        /// The client may try again after some seconds.
        case refused(retryAfterSeconds: Int)
    }

    public let result: Result
    private let route: Route

    init(_ result: Result, _ route: Route) { (self.result, self.route) = (result, route) }

    /// The UID of the flow schema that the request matches.
    public var schemaUID: String { route.schema.uid }
    /// Whether its priority level has no limit.
    public var isExempt: Bool { route.level.isExempt }
    /// The UID of its priority level.
    public var levelUID: String { route.level.uid }
}
