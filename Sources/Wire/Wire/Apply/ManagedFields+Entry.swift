extension ManagedFields {
    /// The fields of one manager, and when they last changed.
    struct Entry: Sendable {
        var manager: FieldManager { didSet { stored = nil } }
        var time: Timestamp? { didSet { if time != oldValue { stored = nil } } }
        /// The entry as it is in the object; nil once it has changed.
        private(set) var stored: Message?
        /// The stored `fieldsV1`; nil once the fields have changed.
        private(set) var json: ByteSlice?
        /// Nil until first read.
        private var known: FieldSet?

        init(manager: FieldManager, time: Timestamp?, fields: FieldSet) {
            (self.manager, self.time, known) = (manager, time, fields)
        }

        /// - Parameter json: `fieldsV1` that this program wrote.
        init(manager: FieldManager, time: Timestamp?, json: ByteSlice, stored: Message? = nil) {
            (self.manager, self.time, self.json) = (manager, time, json)
            self.stored = stored
        }

        /// Decoded on use, as most writes affect few managers. Damaged fields count as empty, as in Kubernetes.
        var fields: FieldSet {
            get { known ?? json.flatMap { try? FieldSet(json: $0, isCanonical: true) } ?? FieldSet() }
            set {
                known = newValue
                json = nil
                stored = nil
            }
        }

        /// Decodes the fields once for repeated use.
        mutating func load() { known = fields }

        /// The members of a set that the manager owns. Decodes no other fields.
        func owned(of set: FieldSet) -> FieldSet {
            guard known == nil, let json else { return fields.intersection(set) }
            var searchesLeft = Self.searchesMax
            guard json.mayContain(set, &searchesLeft) else { return FieldSet() }
            return (try? set.intersection(json: json)) ?? FieldSet()
        }

        /// Removes fields that were changed or deleted.
        ///
        /// - Returns: Whether a field was removed.
        mutating func subtract(_ changes: FieldChanges) -> Bool {
            if known == nil, owned(of: changes.changed).isEmpty, owned(of: changes.removed).isEmpty { return false }
            var rest = fields
            let hadChanged = rest.subtract(changes.changed)
            let hadRemoved = rest.subtract(changes.removed)
            guard hadChanged || hadRemoved else { return false }
            fields = rest
            return true
        }

        /// The number of searches in the bytes after which reading them is cheaper.
        private static let searchesMax = 4
    }
}

extension ByteSlice {
    /// Whether `fieldsV1` may contain a member of `set`. Returns true if uncertain.
    fileprivate func mayContain(_ set: FieldSet, _ searchesLeft: inout Int) -> Bool {
        for node in set.nodes {
            guard searchesLeft > 0 else { return true }
            searchesLeft -= 1
            let text = node.step.text
            if text.utf8.count <= 512, text.standsInJSON, !contains(text) { continue }
            if node.isMember || mayContain(node.children, &searchesLeft) { return true }
        }
        return false
    }

    private func contains(_ text: String) -> Bool {
        bytes.withCursor { all in text.withBytes { all.subrange(range).contains($0.cursor) } }
    }
}
