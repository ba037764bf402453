extension JSONPatch {
    /// `document` after all operations.
    ///
    /// - Throws: ``PatchError/inapplicable(_:)`` if one of them fails.
    public func apply(to document: Value) throws(PatchError) -> Value {
        var application = Application(document: document)
        for operation in operations { try application.perform(operation) }
        return application.document
    }

    /// The document between two operations.
    private struct Application {
        var document: Value
        var copiedBytes = 0

        mutating func perform(_ operation: Operation) throws(PatchError) {
            try PatchError.charge(steps: 20)
            switch operation {
            case .add(let path, let value):
                let missing = "add operation does not apply: doc is missing path: \"\(path)\""
                try add(value, at: path, PathErrors(missing, "error in add for path: '\(path)'"))
            case .remove(let path):
                let missing = "remove operation does not apply: doc is missing path: \"\(path)\""
                try remove(path, PathErrors(missing, "error in remove for path: '\(path)'"))
            case .replace("", let value): try replaceAll(with: value)
            case .replace(let path, let value): try replace(path, with: value)
            case .move(let from, let to): try move(from, to: to)
            case .copy(let from, let to): try copy(from, to: to)
            case .test(let path, let expected):
                let missing = "test operation does not apply: is missing path: \(path)"
                let errors = PathErrors(missing, "error in test for path: '\(path)'")
                guard try (path.isEmpty ? document.fullyOpened : value(at: path, errors)) == expected else {
                    throw .inapplicable("testing value \(path) failed: test failed")
                }
            case .invalid(let problem): throw .inapplicable(problem)
            }
        }

        private mutating func move(_ from: String, to: String) throws(PatchError) {
            let errors = PathErrors(
                "move operation does not apply: doc is missing from path: \(from)",
                "error in move for path: '\(JSONPointer(from)?.tokens.last ?? "")'")
            let value = try value(at: from, errors)
            try remove(from, errors)
            let missing = "move operation does not apply: doc is missing destination path: \(to)"
            try add(value, at: to, PathErrors(missing, "error in move for path: '\(to)'"))
        }

        private mutating func copy(_ from: String, to: String) throws(PatchError) {
            let missing = "copy operation does not apply: doc is missing"
            let value = try value(
                at: from, PathErrors("\(missing) from path: \(from)", "error in copy for from: '\(from)'"))
            copiedBytes += value.json.count
            guard copiedBytes <= JSONPatch.copiedBytesMax else {
                throw .inapplicable(
                    "Unable to complete the copy, the accumulated size increase of copy is "
                        + "\(copiedBytes), exceeding the limit \(JSONPatch.copiedBytesMax)")
            }
            try add(
                value, at: to,
                PathErrors("\(missing) destination path: \(to)", "error while adding value during copy"))
        }

        private mutating func add(_ value: Value, at path: String, _ errors: PathErrors) throws(PatchError) {
            try checkGraft(of: value, at: path)
            try change(path, errors, isAddition: true) {
                $0[$1] = value
            } inList: {
                Budget.visit($0.count - $1, perStep: 8)
                $0.insert(value, at: $1)
            }
        }

        private func checkGraft(of value: Value, at path: String) throws(PatchError) {
            let depth = path.utf8.count { $0 == UInt8(ascii: "/") }
            do { try value.chargeGraft(atDepth: depth) } catch { throw PatchError(error) }
        }

        private mutating func remove(_ path: String, _ errors: PathErrors) throws(PatchError) {
            try change(path, errors, needsKey: true) {
                $0[$1] = nil
            } inList: {
                Budget.visit($0.count - $1, perStep: 8)
                $0.remove(at: $1)
            }
        }

        private mutating func replace(_ path: String, with value: Value) throws(PatchError) {
            try checkGraft(of: value, at: path)
            let missing = "replace operation does not apply: doc is missing"
            try change(path, PathErrors("\(missing) path: \(path)", noElement: "\(missing) key: \(path)")) {
                $0[$1] = value
            } inList: {
                $0[$1] = value
            }
        }

        private mutating func replaceAll(with value: Value) throws(PatchError) {
            switch value {
            case .map, .list: document = value
            default: throw .inapplicable("replace operation value must be object or array")
            }
        }

        /// Changes the map or list that holds the last part of a path.
        ///
        /// - Parameters:
        ///   - isAddition: Whether a list has an index after its last element, also written as `-`.
        ///   - needsKey: Whether it is an error if a map lacks the key.
        private mutating func change(
            _ path: String, _ errors: PathErrors, isAddition: Bool = false, needsKey: Bool = false,
            inMap: (inout ValueMap, String) -> Void, inList: (inout [Value], Int) -> Void
        ) throws(PatchError) {
            guard let pointer = JSONPointer(path) else { throw errors.noHolder }
            var problem: PatchError?
            let isDone = document.change(at: pointer.tokens[...]) { holder, token in
                switch holder {
                case .map(var map):
                    guard !needsKey || map[token] != nil else {
                        problem = errors.noElement("Unable to remove nonexistent key: \(token): missing value")
                        return false
                    }
                    holder = .null  // so that `map` is the only owner and changes in place
                    inMap(&map, token)
                    holder = .map(map)
                case .list(var list):
                    let places = isAddition ? list.count + 1 : list.count
                    let index =
                        isAddition && token == "-"
                        ? list.count : JSONPointer.index(token, count: places)
                    guard let index else {
                        problem = errors.noIndex(token, isAddition: isAddition)
                        return false
                    }
                    holder = .null
                    inList(&list, index)
                    holder = .list(list)
                default: return false
                }
                return true
            }
            guard isDone else { throw problem ?? errors.noHolder }
        }

        /// The value at a path; null for a key that its map lacks.
        private mutating func value(at path: String, _ errors: PathErrors) throws(PatchError) -> Value {
            guard let pointer = JSONPointer(path), let last = pointer.tokens.last else { throw errors.noHolder }
            var holder: Value?
            // What is on the way stays open, so that many operations do not open it again.
            _ = document.change(at: pointer.tokens[...]) { value, _ in
                holder = value
                return true
            }
            switch holder {
            case .map(let map)?: return map[last]?.fullyOpened ?? .null
            case .list(let list)?:
                guard let index = JSONPointer.index(last, count: list.count) else { throw errors.noIndex(last) }
                return list[index].fullyOpened
            default: throw errors.noHolder
            }
        }
    }

    /// The errors of an operation whose path leads nowhere.
    private struct PathErrors {
        /// No map or list holds the last part of the path.
        let noHolder: PatchError
        /// The map or list has no such element, for a reason.
        let noElement: (String) -> PatchError

        init(_ noHolder: String, _ noElement: String) {
            self.noHolder = .inapplicable("\(noHolder): missing value")
            self.noElement = { .inapplicable("\(noElement): \($0)") }
        }

        /// Errors that do not name the reason.
        init(_ noHolder: String, noElement: String) {
            self.noHolder = .inapplicable("\(noHolder): missing value")
            self.noElement = { _ in .inapplicable("\(noElement): missing value") }
        }

        /// A list has no element of this index.
        func noIndex(_ token: String, isAddition: Bool = false) -> PatchError {
            if let index = Int(token) {
                return noElement("Unable to access invalid index: \(index): invalid index referenced")
            }
            let problem = "strconv.Atoi: parsing \(goQuoted(token)): invalid syntax"
            return noElement(isAddition ? "value was not a proper array index: '\(token)': \(problem)" : problem)
        }
    }
}
