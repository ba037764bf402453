import APIErrors
internal import Kubernetes
internal import Wire

/// A message as Kubernetes shows it in errors: its internal Go struct in JSON, with every field and Go's names.
struct InternalValue: BadValue {
    private indirect enum Node {
        case text(String)
        case list([Node])
        case members([(name: String, value: Node)])
    }

    private let message: Message

    init(_ message: Message) { self.message = message }
    init(_ view: some MessageView) { message = view.tree }

    var rendered: String { Self.lines(of: Self.node(of: message), indent: nil).joined() }

    /// The lines that differ from an older state, as a unified diff.
    func difference(from old: some MessageView) -> String {
        UnifiedDiff.text(
            from: Self.lines(of: Self.node(of: old.tree), indent: ""),
            to: Self.lines(of: Self.node(of: message), indent: ""))
    }

    /// - Parameter indent: Nil for no white space.
    private static func lines(of node: Node, indent: String?, after key: String = "") -> [String] {
        let (margin, inner) = (indent ?? "", indent.map { $0 + " " })
        var parts: [[String]]
        let (open, close): (String, String)
        switch node {
        case .text(let text): return [margin + key + text]
        case .list(let items): (parts, open, close) = (items.map { lines(of: $0, indent: inner) }, "[", "]")
        case .members(let members):
            let colon: String = indent == nil ? ":" : ": "
            parts = members.map { lines(of: $0.value, indent: inner, after: Value.string($0.name).jsonText + colon) }
            (open, close) = ("{", "}")
        }
        guard !parts.isEmpty, Budget.spend(steps: parts.reduce(0) { $0 + $1.count }) else {
            return [margin + key + open + close]
        }
        for index in parts.indices.dropLast() { parts[index][parts[index].count - 1] += "," }
        return [margin + key + open] + parts.joined() + [margin + close]
    }

    // MARK: Structs

    private static func node(of message: Message) -> Node {
        // Absent fields have a line too.
        guard Budget.spend(steps: 40 * message.type.fields.count) else { return .text("") }
        // The types of metadata have no internal form.
        guard message.type.form == .fields, !message.type.name.hasPrefix("kubernetes.meta.") else {
            return external(message)
        }
        var members: [(name: String, value: Node)] = message.type.fields.flatMap { field in
            let value: Node = node(of: message[field.number], field)
            if field.isInline || field.name == "metadata", case .members(let inner) = value { return inner }
            return [(goName(field, of: message.type), value)]
        }
        if message.type === CoreV1.PodSpec.messageType { moveHostFields(&members) }
        for (name, predecessor) in moves[message.type.kind] ?? [] {
            guard let from = members.firstIndex(where: { $0.name == name }) else { continue }
            let member = members.remove(at: from)
            members.insert(member, at: members.firstIndex { $0.name == predecessor }.map { $0 + 1 } ?? from)
        }
        return .members(members)
    }

    /// The internal PodSpec has these fields in its security context.
    private static func moveHostFields(_ members: inout [(name: String, value: Node)]) {
        let names: [String] = ["HostNetwork", "HostPID", "HostIPC", "ShareProcessNamespace", "HostUsers"]
        let moved: [(name: String, value: Node)] = members.filter { names.contains($0.name) }
        members.removeAll { names.contains($0.name) || $0.name == "ServiceAccount" }
        for index in members.indices where members[index].name == "SecurityContext" {
            if case .members(let own) = members[index].value { members[index].value = .members(moved + own) }
        }
    }

    private static func node(of value: Value?, _ field: Field) -> Node {
        if let value { return node(of: value) }
        guard field.presence != .optional, !field.isList, !field.isMap else { return .text("null") }
        return switch field.kind {
        case .string: .text("\"\"")
        case .bool: .text("false")
        case .int32, .int64, .double, .intOrString: .text("0")
        case .quantity: .text("\"0\"")
        case .message: field.type.map { node(of: Message($0)) } ?? .text("null")
        default: .text("null")
        }
    }

    private static func node(of value: Value) -> Node {
        guard Budget.spend(steps: 20) else { return .text("") }
        return switch value {
        case .message(let message): node(of: message)
        case .list(let items): .list(items.map(node(of:)))
        case .map(let map): .members(map.entries.map { ($0.key, node(of: $0.value)) })
        default: .text(value.jsonText)
        }
    }

    private static func external(_ message: Message) -> Node {
        guard message.type.form == .fields else { return .text(Value.message(message).jsonText) }
        return .members(
            message.type.fields.compactMap { field in message[field.number].map { (field.name, node(of: $0)) } })
    }

    // MARK: Names and order

    /// Fields that follow another one than in the API, by type.
    private static let moves: [String: [(name: String, after: String)]] = [
        "PodSpec": [
            ("SetHostnameAsFQDN", "Subdomain"), ("PreemptionPolicy", "Priority"), ("Overhead", "RuntimeClassName"),
        ],
        "PodSecurityContext": [("FSGroupChangePolicy", "FSGroup")],
        "VolumeSource": [("Quobyte", "RBD")],
        "PersistentVolumeSource": [("Quobyte", "RBD"), ("FlexVolume", "ISCSI")],
    ]

    private static let abbreviations: [String] = [
        "api", "aws", "cel", "csi", "dns", "fc", "fs", "gce", "gmsa", "grpc", "http", "ip", "iqn", "iscsi", "nfs", "os",
        "pd", "rbd", "se", "ssl", "tcp", "tty", "uid",
    ]

    private static let otherNames: [String: String] = [
        "cephfs": "CephFS", "chapAuthDiscovery": "DiscoveryCHAPAuth", "chapAuthSession": "SessionCHAPAuth",
        "diskURI": "DataDiskURI", "storageos": "StorageOS", "wwids": "WWIDs",
    ]

    private static let rbdNames: [String: String] = [
        "monitors": "CephMonitors", "image": "RBDImage", "pool": "RBDPool", "user": "RadosUser",
    ]

    private static func goName(_ field: Field, of type: MessageType) -> String {
        let name: String = field.name
        if type.kind.hasPrefix("RBD"), let other = rbdNames[name] { return other }
        if type.kind.hasPrefix("Glusterfs"), name == "endpoints" { return "EndpointsName" }
        if let other = otherNames[name] { return other }
        let word: Substring = name.prefix { $0.isLowercase }
        let capitals: Int = abbreviations.contains(String(word)) ? word.count : 1
        return name.prefix(capitals).uppercased() + name.dropFirst(capitals)
    }
}
