import Encodings
internal import Wire

extension ResourceAddress {
    /// `/apis/apps/v1`
    package static func path(of apiVersion: String) -> String {
        let parts: [String] = apiVersion.split(separator: "/").map { PercentEncoding.encode(String($0)) }
        return (parts.count == 1 ? "/api/" : "/apis/") + parts.joined(separator: "/")
    }

    /// `/apis/apps/v1/namespaces/default/deployments/web/status`
    var path: String {
        var path = (type.group.isEmpty ? "/api/" : "/apis/") + type.apiVersion
        if let namespace { path += "/namespaces/\(PercentEncoding.encode(namespace))" }
        path += "/\(resource.name)"
        for part in [name, subresource] {
            if let part { path += "/\(PercentEncoding.encode(part))" }
        }
        return path
    }
}

/// The query of a request target, after the question mark.
struct Query {
    private var pairs: [String] = []

    var text: String { pairs.isEmpty ? "" : "?" + pairs.joined(separator: "&") }

    mutating func add(_ name: String, _ value: String?) {
        guard let value, !value.isEmpty else { return }
        pairs.append("\(name)=\(PercentEncoding.encode(value))")
    }

    mutating func add(_ name: String, _ isSet: Bool) {
        if isSet { pairs.append("\(name)=true") }
    }

    mutating func add(_ selection: Selection) {
        add("labelSelector", selection.labels)
        add("fieldSelector", selection.fields)
    }
}

extension Query {
    init(_ options: ListOptions) {
        add(options.selection)
        add("limit", options.limit.map(String.init))
        add("continue", options.continuation)
        guard let revision = options.resourceVersion, options.continuation == nil else { return }
        add("resourceVersion", revision.text)
        add("resourceVersionMatch", options.isExact ? "Exact" : "NotOlderThan")
    }

    init(_ options: WatchOptions) {
        add("watch", true)
        add(options.selection)
        add("resourceVersion", options.resourceVersion?.text)
        add("allowWatchBookmarks", options.allowBookmarks || options.sendInitialEvents)
        guard options.sendInitialEvents else { return }
        add("sendInitialEvents", true)
        add("resourceVersionMatch", "NotOlderThan")
    }

    init(_ options: WriteOptions) {
        if options.isDryRun { add("dryRun", "All") }
        add("fieldManager", options.fieldManager)
        add("force", options.force)
    }
}
