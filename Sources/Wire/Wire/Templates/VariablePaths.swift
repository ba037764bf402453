/// The fields of a type whose values can be variables, as a tree that leads to them.
public struct VariablePaths: Sendable {
    /// What a field holds.
    public enum Content: Sendable, BitwiseCopyable {
        case message
        /// A text, or a list of texts.
        case value(VariableKind)
        /// A map of texts.
        case values(VariableKind)
        /// A map of texts. The values of Kubernetes' own keys have rules, and are no variables.
        case annotations
    }

    struct Node: Sendable {
        let number: Int
        let name: FixedBytes
        let content: Content
        /// The numbers of the children.
        var numbers: UInt64 = 0
        /// The children in the order of their numbers.
        var children: Range<Int> = 0..<0

        /// The index of the child for a field; nil if it has no variables.
        func child(_ number: Int) -> Int? {
            guard numbers >> number & 1 == 1 else { return nil }
            return children.lowerBound + (numbers & (1 << number - 1)).nonzeroBitCount
        }
    }

    /// The indices of the nodes of an envelope, and of the object in it.
    static let (envelope, root): (Int, Int) = (0, 1)

    private(set) var nodes: [Node]

    /// Traps on a path that the type does not have.
    ///
    /// - Parameter fields: Paths of JSON names such as `spec.containers.image`, which pass no inlined message.
    public init(of type: MessageType, _ fields: [(path: String, content: Content)]) {
        nodes = [
            Node(number: 0, name: .empty, content: .message, numbers: 1 << 2, children: Self.root..<Self.root + 1),
            Node(number: 2, name: .empty, content: .message),
        ]
        add(fields.map { ($0.path.split(separator: ".")[...], $0.content) }, of: type, to: Self.root)
    }

    private mutating func add(_ fields: [(ArraySlice<Substring>, Content)], of type: MessageType, to parent: Int) {
        let groups: [Substring: [(ArraySlice<Substring>, Content)]] = Dictionary(grouping: fields) { $0.0.first ?? "" }
        let children: [Field] = type.fieldsByNumber.filter { groups[$0.name[...]] != nil && !$0.isInline }
        precondition(children.count == groups.count, "\(type.name) lacks one of \(groups.keys)")
        nodes[parent].children = nodes.count..<nodes.count + children.count
        for field in children {
            let leaf: Content? = groups[field.name[...]]?.first { $0.0.count == 1 }?.1
            nodes[parent].numbers |= 1 << field.number
            nodes.append(Node(number: field.number, name: field.nameBytes, content: leaf ?? .message))
        }
        for (field, index) in zip(children, nodes[parent].children) {
            guard case .message = nodes[index].content, let inner = field.type else { continue }
            add(groups[field.name[...], default: []].map { ($0.0.dropFirst(), $0.1) }, of: inner, to: index)
        }
    }
}
