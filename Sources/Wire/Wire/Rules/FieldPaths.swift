/// Paths in a message type, resolved to field numbers.
///
/// Their values are those of each path's last field, as a whole, in every message that the path leads to. A message
/// that lacks the field gives `.null`.
public struct FieldPaths: Sendable {
    /// Each path ends with 0.
    private let numbers: [UInt8]

    /// Traps on a path that the type does not have.
    public init(_ paths: [String], in type: MessageType) {
        numbers = paths.flatMap { type.fields(along: $0).map { UInt8($0.number) } + [0] }
    }

    func values<Tree: RuleTree>(of node: Tree.Node, in tree: Tree) -> [Value] {
        var values: [Value] = []
        for start in numbers.indices where start == 0 || numbers[start - 1] == 0 {
            collect(from: start, of: node, in: tree, into: &values)
        }
        return values
    }

    private func collect<Tree: RuleTree>(from index: Int, of node: Tree.Node, in tree: Tree, into values: inout [Value])
    {
        let number: Int = Int(numbers[index])
        guard numbers[index + 1] != 0 else {
            if values.isEmpty { values.reserveCapacity(4) }
            return values.append(tree.field(number, of: node) ?? .null)
        }
        _ = tree.contains(number, of: node) { inner in
            collect(from: index + 1, of: inner, in: tree, into: &values)
            return false
        }
    }
}

extension MessageType {
    /// Returns the fields of a path such as `spec.containers.name`. Traps on a path that the type does not have.
    func fields(along path: String) -> [Field] {
        var type: MessageType? = self
        return path.utf8.split(separator: UInt8(ascii: ".")).map { name in
            guard let field = type?.field(String(decoding: name, as: UTF8.self)) else {
                preconditionFailure("\(self.name) has no field \(path)")
            }
            type = field.type
            return field
        }
    }
}
