extension ManagedFields {
    /// The fields of one manager, and when they last changed.
    struct Entry: Sendable {
        var manager: FieldManager
        var time: Timestamp?
        /// The stored `fieldsV1`; nil once the fields have changed.
        private(set) var json: [UInt8]?
        /// Nil until first read.
        private var known: FieldSet?

        init(manager: FieldManager, time: Timestamp?, fields: FieldSet) {
            (self.manager, self.time, known) = (manager, time, fields)
        }

        /// - Parameter json: `fieldsV1` that this program wrote.
        init(manager: FieldManager, time: Timestamp?, json: [UInt8]) {
            (self.manager, self.time, self.json) = (manager, time, json)
        }

        /// Decoded on use, as most writes affect few managers. Damaged fields count as empty, as in Kubernetes.
        var fields: FieldSet {
            get { known ?? json.flatMap { try? FieldSet(json: $0, isCanonical: true) } ?? FieldSet() }
            set { (json, known) = (nil, newValue) }
        }

        /// Decodes the fields once for repeated use.
        mutating func load() { known = fields }

        /// Removes fields that were changed or deleted.
        ///
        /// - Returns: Whether a field was removed.
        mutating func subtract(_ changes: FieldChanges) -> Bool {
            var searchesLeft = Self.searchesMax
            guard mayContain(changes.changed, &searchesLeft) || mayContain(changes.removed, &searchesLeft)
            else { return false }
            var rest = fields
            let hadChanged = rest.subtract(changes.changed)
            let hadRemoved = rest.subtract(changes.removed)
            guard hadChanged || hadRemoved else { return false }
            fields = rest
            return true
        }

        /// The number of searches in the bytes after which decoding them is cheaper.
        private static let searchesMax = 12

        /// Whether the bytes may contain a member of `set`.
        private func mayContain(_ set: FieldSet, _ searchesLeft: inout Int) -> Bool {
            guard let json else { return true }
            for node in set.nodes {
                guard searchesLeft > 0 else { return true }
                searchesLeft -= 1
                guard json.contains(node.step) else { continue }
                if node.isMember || mayContain(node.children, &searchesLeft) { return true }
            }
            return false
        }
    }
}

extension [UInt8] {
    /// Whether `fieldsV1` may contain a step. Returns true if uncertain.
    fileprivate func contains(_ step: PathElement) -> Bool {
        guard step.kind == .field, step.text.utf8.count <= 512, step.text.withBytes({ $0.allSatisfy(standsInJSON) })
        else { return true }
        var text = step.text
        return withCursor { bytes in text.withCursor { bytes.contains($0) } }
    }
}

extension ByteCursor {
    /// Whether these bytes contain `other`.
    fileprivate func contains(_ other: ByteCursor) -> Bool {
        let count = other.end - other.position
        guard count > 0 else { return true }
        let last = other[other.end - 1]
        var index = position + count - 1
        while index < end {
            if self[index] == last {
                var offset = 1
                while offset < count, self[index - offset] == other[other.end - 1 - offset] { offset += 1 }
                if offset == count { return true }
            }
            index += 1
        }
        return false
    }
}
