import CommandSupport
import Wire

/// A client's consecutive writes of one object that have changed nothing, as a test cluster reports them.
struct RepeatedWrite {
    let author: Author
    let object: ObjectName
    let count: Int64
    let last: Duration
    private let request: String
    private let code: Int64
    private let message: String
    private let pause: Duration
    private let earlierPause: Duration
    /// Whether the server has failed a write that would have taken effect, and still awaits the retry.
    private let isUnfinished: Bool

    /// From so many rejections on, the next one is expected. Fewer may be a test's own.
    private static let retriesMin: Int64 = 5

    /// - Parameter kinds: By resource.
    init(_ entry: Value, kinds: [String: String], now: Duration) {
        let resource: String = entry.text("resource") ?? ""
        author = Author(entry)
        object = ObjectName(
            kind: kinds[resource] ?? resource, namespace: resource == "namespaces" ? "" : entry.text("namespace") ?? "",
            name: entry.text("name") ?? "")
        count = entry.integer("count") ?? 0
        request = [entry.text("verb"), entry.text("subresource")].compactMap { $0 }.joined(separator: " ")
        code = entry.integer("code") ?? 0
        message = entry.text("message") ?? ""
        last = now - .milliseconds(entry.integer("ageMilliseconds") ?? 0)
        earlierPause = .milliseconds(entry.integer("earlierPauseMilliseconds") ?? 0)
        pause = .milliseconds(entry.integer("pauseMilliseconds") ?? 0)
        isUnfinished = entry.asMap?["unfinished"] == .bool(true)
    }

    var isEmpty: Bool { code == 200 }

    /// Correct clients too create what exists, delete what is gone, and write from a stale cache.
    var isRoutine: Bool { isEmpty || code == 409 || code == 404 && request == "delete" }

    /// Whether it is a periodic resync. Those of many objects can follow each other closely, and are no loop.
    func isResync(quiet: Duration) -> Bool { isEmpty && pause >= quiet }

    /// Whether the client is known to have work left. No silence shows that it has given up, since a backoff can be
    /// minutes long.
    var isStuck: Bool { !author.isBuiltIn && !isRoutine && (isUnfinished || count >= Self.retriesMin) }

    /// Whether the client may still be retrying. A backoff doubles its pauses, which soon exceed any quiet period.
    func isExpectedAgain(at now: Duration) -> Bool {
        if isStuck { return true }
        guard !author.isBuiltIn, !isEmpty, count >= Self.retriesMin else { return false }
        // A pause that jumps is no backoff. Routine failures also come at a steady pace, with each resync.
        return now < last + pause * 5 / 2 && pause <= earlierPause * 3 && pause * 2 >= earlierPause * 3
    }

    /// Its place in the report, which begins with what prevents rest.
    var rank: Int { isStuck ? 0 : isRoutine ? 2 : 1 }

    /// Equal for the writes that differ only in their objects' names.
    var likeness: [String] { [author.name, object.kind, request, "\(code)"] }

    var lines: [String] {
        let result: String = isEmpty ? "changed nothing" : "was rejected with \(code)"
        let times: String = count == 1 ? "and not repeated" : "\(count) times"
        return ["\(object): \(request) by \(author.name) \(result) \(times)"]
            + (message.isEmpty ? [] : ["  \(message)"])
    }

    var json: String {
        var fields = JSONFields()
        fields.add("kind", object.kind)
        fields.add("namespace", object.namespace)
        fields.add("name", object.name)
        fields.add("request", request)
        fields.add("author", author.name)
        fields.add("count", count)
        fields.add("code", code)
        fields.add("message", message)
        return fields.object
    }
}
