/// Whom the changes are charged to that a watch's client has not received yet.
package protocol WatchAccount: Sendable {
    var user: String { get }

    /// Returns an object to hold until the change is sent; nil if the watch must end.
    ///
    /// - Parameter isBehind: Whether the watch holds such objects already.
    func take(_ bytes: Int, isBehind: Bool) -> (any AnyObject & Sendable)?
}
