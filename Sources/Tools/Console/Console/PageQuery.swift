import Encodings

/// What the page asks of the console in the query of a request to the cluster. The cluster does not see these parameters.
struct PageQuery: Equatable {
    /// The path and query for the cluster.
    let target: String
    /// The fields of objects to send; empty for all.
    let fields: String
    /// The media type to ask for, since a WebSocket has no field `Accept`.
    let accept: String

    private static let fieldsName = "console-fields="
    private static let acceptName = "console-accept="

    /// - Parameter target: The path and query at the API server, with the console's parameters.
    init(_ target: Substring) {
        let path = target.prefix { $0 != "?" }
        var (kept, fields, accept) = ([Substring](), "", "")
        for pair in target.dropFirst(path.count + 1).split(separator: "&") {
            if pair.hasPrefix(Self.fieldsName) {
                fields = PercentEncoding.decode(pair.dropFirst(Self.fieldsName.count))
            } else if pair.hasPrefix(Self.acceptName) {
                accept = PercentEncoding.decode(pair.dropFirst(Self.acceptName.count))
            } else {
                kept.append(pair)
            }
        }
        self.target = path + (kept.isEmpty ? "" : "?" + kept.joined(separator: "&"))
        (self.fields, self.accept) = (fields, accept)
    }
}
