import APIErrors
import Authorization
import Kubernetes
import Validation
import Wire

extension ListParameters {
    /// Parses the parameters of a list or watch and refuses invalid combinations, with Kubernetes' messages.
    package mutating func read(_ query: QueryParameters, isWatch: Bool) throws(APIError) {
        labelSelector = query["labelSelector"] ?? ""
        fieldSelector = query["fieldSelector"] ?? ""
        resourceVersion = query["resourceVersion"] ?? ""
        resourceVersionMatch = query["resourceVersionMatch"] ?? ""
        continueToken = query["continue"] ?? ""
        allowsBookmarks = query.flag("allowWatchBookmarks")
        limit = try integer(query, "limit") ?? 0
        // A watch without a timeout gets the server's default.
        timeoutSeconds = try integer(query, "timeoutSeconds") ?? (isWatch ? 0 : nil)
        if query["sendInitialEvents"] != nil { sendsInitialEvents = query.flag("sendInitialEvents") }
        let errors = isWatch ? watchErrors() : listErrors()
        guard errors.isEmpty else { throw .invalidOptions("ListOptions", errors) }
        if !isWatch, !continueToken.isEmpty, !["", "0"].contains(resourceVersion) {
            throw .badRequest("specifying resource version is not allowed when using continue")
        }
    }

    private static let matchField: String = "resourceVersionMatch"

    private static func forbiddenMatch(_ detail: String) -> FieldError {
        FieldError(.forbidden, field: matchField, detail: detail)
    }

    private func listErrors() -> [FieldError] {
        var errors: [FieldError] = []
        if !resourceVersionMatch.isEmpty {
            if resourceVersion.isEmpty {
                errors.append(
                    Self.forbiddenMatch("resourceVersionMatch is forbidden unless resourceVersion is provided"))
            }
            errors += continueErrors()
            if !["Exact", "NotOlderThan"].contains(resourceVersionMatch) {
                errors.append(.unsupported(Self.matchField, resourceVersionMatch, ["Exact", "NotOlderThan", ""]))
            }
            if resourceVersionMatch == "Exact", resourceVersion == "0" {
                errors.append(
                    Self.forbiddenMatch("resourceVersionMatch \"exact\" is forbidden for resourceVersion \"0\""))
            }
        }
        if sendsInitialEvents != nil {
            errors.append(
                FieldError(.forbidden, field: "sendInitialEvents", detail: "sendInitialEvents is forbidden for list"))
        }
        return errors
    }

    private func watchErrors() -> [FieldError] {
        var errors: [FieldError] = []
        if sendsInitialEvents != nil, resourceVersionMatch != "NotOlderThan" {
            errors.append(
                Self.forbiddenMatch("sendInitialEvents requires setting resourceVersionMatch to NotOlderThan"))
        }
        guard !resourceVersionMatch.isEmpty else {
            // Kubernetes gives a watch that begins with the current objects a default resourceVersionMatch.
            return sendsInitialEvents == nil && ["", "0"].contains(resourceVersion) ? continueErrors() : errors
        }
        if sendsInitialEvents == nil {
            errors.append(
                Self.forbiddenMatch("resourceVersionMatch is forbidden for watch unless sendInitialEvents is provided"))
        }
        if resourceVersionMatch != "NotOlderThan" {
            errors.append(.unsupported(Self.matchField, resourceVersionMatch, ["NotOlderThan"]))
        }
        return errors + continueErrors()
    }

    private func continueErrors() -> [FieldError] {
        continueToken.isEmpty
            ? [] : [Self.forbiddenMatch("resourceVersionMatch is forbidden when continue is provided")]
    }
}

extension WriteParameters {
    /// Parses the parameters of a create, update or patch; `kind` is that of its options.
    package init(_ query: QueryParameters, kind: String, patch: PatchKind? = nil) throws(APIError) {
        self.patch = patch
        fieldManager = query["fieldManager"] ?? ""
        (namedFieldManager, namedFieldValidation) = (fieldManager, query["fieldValidation"] ?? "")
        var errors: [FieldError] = []
        if patch == .apply, fieldManager.isEmpty {
            errors.append(FieldError(.required, field: "fieldManager", detail: "is required for apply patch"))
        }
        if let patch, patch != .apply, query["force"] != nil {
            errors.append(
                FieldError(
                    .forbidden, field: "force", detail: "may not be specified for non-apply patch"))
        }
        errors += FieldManager.errors(in: fieldManager)
        let dryRun = query.all("dryRun")
        if dryRun.contains(where: { $0 != "All" }) { errors.append(.dryRun(dryRun)) }
        isDryRun = !dryRun.isEmpty
        isForced = query.flag("force")
        if let text = query["fieldValidation"], !text.isEmpty {
            if let validation = FieldValidation(rawValue: text) {
                fieldValidation = validation
            } else {
                errors.append(.unsupported("fieldValidation", text, ["", "Ignore", "Strict", "Warn"]))
            }
        }
        guard errors.isEmpty else { throw .invalidOptions(kind, errors) }
    }

    /// Parses the parameters of a deletion. If there is a body, it replaces the query.
    package init(deleting query: QueryParameters, body: MetaV1.DeleteOptions?) throws(APIError) {
        let dryRun = body?.dryRun ?? query.all("dryRun")
        var errors: [FieldError] = []
        if dryRun.contains(where: { $0 != "All" }) { errors.append(.dryRun(dryRun)) }
        isDryRun = !dryRun.isEmpty
        if let body {
            delete.gracePeriodSeconds = body.gracePeriodSeconds
            delete.preconditionUID = body.preconditions?.uid
            delete.preconditionResourceVersion = body.preconditions?.resourceVersion
        } else {
            delete.gracePeriodSeconds = try integer(query, "gracePeriodSeconds")
            delete.preconditionUID = query["uid"].flatMap { $0.isEmpty ? nil : $0 }
            delete.preconditionResourceVersion = query["resourceVersion"].flatMap { $0.isEmpty ? nil : $0 }
        }
        delete.ignoresStoreReadError =
            body.map {
                $0.ignoreStoreReadErrorWithClusterBreakingPotential ?? false
            } ?? query.flag(DeletionParameters.ignoresStoreReadErrorName)
        let policy = body.map(\.propagationPolicy) ?? query["propagationPolicy"]
        let orphans =
            body.map(\.orphanDependents) ?? query["orphanDependents"].map { _ in query.flag("orphanDependents") }
        if policy != nil, orphans != nil {
            errors.append(
                FieldError(
                    .invalid, field: "propagationPolicy", value: policy ?? "",
                    detail: "orphanDependents and deletionPropagation cannot be both set"))
        }
        if let policy {
            delete.propagation = DeletionParameters.Propagation(rawValue: policy)
            if delete.propagation == nil {
                errors.append(
                    .unsupported(
                        "propagationPolicy", policy, ["Foreground", "Background", "Orphan", "nil"]))
            }
        } else if let orphans {
            delete.propagation = orphans ? .orphan : .background
            delete.isAcceptedIfPending = !orphans
        }
        if delete.ignoresStoreReadError {
            let others = [
                ("dryRun", isDryRun), ("propagationPolicy", policy != nil),
                ("orphanDependents", orphans != nil),
                ("gracePeriodSeconds", delete.gracePeriodSeconds != nil),
                (
                    "preconditions",
                    delete.preconditionUID != nil
                        || delete.preconditionResourceVersion != nil
                ),
            ]
            errors += others.filter(\.1).map { name, _ in
                FieldError(
                    .invalid, field: DeletionParameters.ignoresStoreReadErrorName, value: true,
                    detail: "cannot be set together with .\(name)")
            }
        }
        guard errors.isEmpty else { throw .invalidOptions("DeleteOptions", errors) }
    }
}

extension FieldError {
    /// The only error that shows its value as a list.
    fileprivate static func dryRun(_ values: [String]) -> FieldError {
        FieldError(
            .notSupported, field: "dryRun", value: ValueList(values: values),
            detail: "supported values: \"All\"")
    }

    fileprivate static func unsupported(
        _ field: String, _ value: String, _ supported: [String]
    ) -> FieldError {
        let list = supported.map { "\"\($0)\"" }.joined(separator: ", ")
        return FieldError(
            .notSupported, field: field, value: value, detail: "supported values: \(list)")
    }
}

/// Strings in Go's format for a slice.
private struct ValueList: BadValue {
    let values: [String]

    var rendered: String { "[" + values.map(\.rendered).joined(separator: " ") + "]" }
}

extension APIError {
    static func invalidOptions(_ kind: String, _ errors: [FieldError]) -> APIError {
        .invalid(GroupKind(group: "meta.k8s.io", kind: kind), "", causes: errors.map(\.cause))
    }
}

/// Returns a numeric parameter; nil if it is missing.
private func integer(_ query: QueryParameters, _ name: String) throws(APIError) -> Int? {
    guard let text = query[name] else { return nil }
    guard let number = Int(text) else {
        throw .badRequest("strconv.ParseInt: parsing \"\(text)\": invalid syntax")
    }
    return number
}
