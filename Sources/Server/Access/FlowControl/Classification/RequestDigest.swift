/// What is known of a request when it arrives: flow schemas look at it, and pages for operators show it.
public final class RequestDigest: Sendable {
    public let user: String
    public let groups: [String]
    /// Kubernetes' verb, or the HTTP method in lower case for paths without a resource.
    public let verb: String
    /// The path of a request without a resource.
    public let path: String
    public let isResource: Bool
    public let group: String
    public let version: String
    public let resource: String
    public let subresource: String
    /// Empty for requests of the whole cluster.
    public let namespace: String
    public let name: String
    /// The most objects that the response lists or begins with, 0 for no limit; nil if it has no list, or one of a
    /// single object.
    public let listLimit: Int?
    let isWatch: Bool
    let isChange: Bool
    let userMark: NameMarks
    let groupMarks: NameMarks

    public init(
        user: String, groups: [String], verb: String, path: String = "", isResource: Bool, group: String = "",
        version: String = "", resource: String = "", subresource: String = "", namespace: String = "",
        name: String = "", listLimit: Int? = nil
    ) {
        (self.user, self.groups, self.verb, self.path) = (user, groups, verb, path)
        (self.isResource, self.group, self.version, self.resource) = (isResource, group, version, resource)
        (self.subresource, self.namespace, self.name) = (subresource, namespace, name)
        self.listLimit = listLimit
        isWatch = verb == "watch"
        isChange = !isWatch && verb != "get" && verb != "list"
        userMark = NameMarks(user)
        var marks = NameMarks()
        for group in groups { marks.insert(group) }
        groupMarks = marks
    }
}

extension RequestDigest {
    /// Stands where there is no request.
    static let none = RequestDigest(user: "", groups: [], verb: "", isResource: false)
}

/// The lengths of some names, by which most that do not match are recognized at once.
struct NameMarks: Sendable {
    private var bits: UInt64 = 0

    static let all: NameMarks = {
        var marks = NameMarks()
        marks.bits = .max
        return marks
    }()

    init() {}
    init(_ name: String) { insert(name) }

    mutating func insert(_ name: String) { bits |= 1 << UInt64(truncatingIfNeeded: name.utf8.count & 63) }

    /// False if no name of one is in the other.
    func mayIntersect(_ other: NameMarks) -> Bool { bits & other.bits != 0 }
}
