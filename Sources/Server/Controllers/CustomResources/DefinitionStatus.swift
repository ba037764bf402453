import APIErrors
import Encodings
import Kubernetes
import Wire

/// Decides whether a definition gets the names that it requests.
///
/// - Source: the controllers of Kubernetes' apiextensions-apiserver.
package enum DefinitionStatus {
    /// Returns the status that a definition has after all steps.
    package static func of(
        _ definition: Definition, among others: [Definition], now: Timestamp
    ) -> ApiextensionsV1.CustomResourceDefinitionStatus {
        var named = definition
        named.status = next(of: definition, among: others, now: now)
        return next(of: named, among: others, now: now)
    }

    /// Returns the next status of a definition, given the other definitions of its group. One step accepts its names,
    /// and another one establishes it.
    static func next(
        of definition: Definition, among others: @autoclosure () -> [Definition], now: Timestamp
    ) -> ApiextensionsV1.CustomResourceDefinitionStatus {
        var status = definition.status
        let wanted = definition.wantedNames
        var conflict: (reason: String, name: String)?
        if status.acceptedNames != wanted {
            conflict = accept(wanted, into: &status.acceptedNames, Taken(definition, others()))
        }
        if let conflict {
            status.set(
                "NamesAccepted", false, conflict.reason, "\(conflict.name.quoted) is already in use", now)
            if !definition.status.conditions.isTrue("Established") {
                status.set("Established", false, "NotAccepted", "not all names are accepted", now)
            }
        } else {
            status.set("NamesAccepted", true, "NoConflicts", "no conflicts found", now)
            if !definition.status.conditions.isTrue("Established") {
                if status == definition.status {
                    establish(definition, &status, now)
                } else {
                    status.set("Established", false, "Installing", "the initial names have been accepted", now)
                }
            }
        }
        if let approval = Approval(definition) {
            status.set(
                "KubernetesAPIApprovalPolicyConformant", approval.isGiven, approval.reason,
                approval.message, now)
        }
        return status
    }

    private static func establish(
        _ definition: Definition, _ status: inout ApiextensionsV1.CustomResourceDefinitionStatus, _ now: Timestamp
    ) {
        if definition.spec.conversion?.webhook?.clientConfig?.hasUnreadableCertificates == true {
            status.set("Established", false, "InvalidCABundle", "The conversion webhook CABundle is invalid", now)
        } else {
            status.set("Established", true, "InitialNamesAccepted", "the initial names have been accepted", now)
        }
    }

    /// Accepts the names that are free. Returns the last conflict.
    private static func accept(
        _ wanted: ApiextensionsV1.CustomResourceDefinitionNames,
        into accepted: inout ApiextensionsV1.CustomResourceDefinitionNames, _ taken: Taken
    ) -> (reason: String, name: String)? {
        var conflict: (reason: String, name: String)?
        func check(_ name: String, _ current: String, _ names: Set<String>, _ reason: String) -> Bool {
            if name == current || !names.contains(name) { return true }
            conflict = (reason, name)
            return false
        }
        if check(wanted.plural, accepted.plural, taken.resources, "PluralConflict") {
            accepted.plural = wanted.plural
        }
        if check(wanted.singular, accepted.singular, taken.resources, "SingularConflict") {
            accepted.singular = wanted.singular
        }
        let known = Set(accepted.shortNames)
        let shortNames = wanted.shortNames.filter { !known.contains($0) }
        if shortNames.allSatisfy({ check($0, "", taken.resources, "ShortNamesConflict") }) {
            accepted.shortNames = wanted.shortNames
        }
        if check(wanted.kind, accepted.kind, taken.kinds, "KindConflict") { accepted.kind = wanted.kind }
        if check(wanted.listKind, accepted.listKind, taken.kinds, "ListKindConflict") {
            accepted.listKind = wanted.listKind
        }
        accepted.categories = wanted.categories
        return conflict
    }

    /// The names that other definitions of the group use.
    private struct Taken {
        var resources: Set<String> = []
        var kinds: Set<String> = []

        init(_ definition: Definition, _ others: [Definition]) {
            for other in others
            where other.spec.group == definition.spec.group
                && other.metadata.name != definition.metadata.name
            {
                let names = other.status.acceptedNames
                resources.formUnion([names.plural, names.singular] + names.shortNames)
                kinds.formUnion([names.kind, names.listKind])
            }
            resources.remove("")
            kinds.remove("")
        }
    }
}

/// Whether a definition in one of Kubernetes' own groups has an API approval.
private struct Approval {
    let isGiven: Bool
    let reason: String
    let message: String

    private static let annotation = "api-approved.kubernetes.io"
    private static let explanation = "see https://github.com/kubernetes/enhancements/pull/1111"

    /// Nil for groups that need no approval.
    init?(_ definition: Definition) {
        let group = ".\(definition.spec.group)"
        guard group.hasSuffix(".k8s.io") || group.hasSuffix(".kubernetes.io") else { return nil }
        let given = definition.metadata.annotations[Self.annotation] ?? ""
        if given.isEmpty {
            (isGiven, reason) = (false, "MissingAnnotation")
            message =
                "protected groups must have approval annotation \"\(Self.annotation)\", "
                + Self.explanation
        } else if given.hasPrefix("unapproved") {
            (isGiven, reason) = (false, "UnapprovedAnnotation")
            message = "not approved: \(given.quoted)"
        } else if let url = WebURL(request: given), !url.scheme.isEmpty, !url.host.isEmpty {
            (isGiven, reason, message) = (true, "ApprovedAnnotation", "approved in \(given)")
        } else {
            (isGiven, reason) = (false, "InvalidAnnotation")
            message =
                "protected groups must have approval annotation \"\(Self.annotation)\" with either "
                + "a URL or a reason starting with \"unapproved\", \(Self.explanation)"
        }
    }
}

extension Definition {
    /// The requested names, with defaults filled in.
    fileprivate var wantedNames: ApiextensionsV1.CustomResourceDefinitionNames {
        var names = spec.names
        if names.singular.isEmpty { names.singular = names.kind.lowercased() }
        if names.listKind.isEmpty { names.listKind = "\(names.kind)List" }
        return names
    }
}

extension ApiextensionsV1.CustomResourceDefinitionStatus {
    /// Sets a condition. Its transition time changes only with its status.
    mutating func set(
        _ type: String, _ isTrue: Bool, _ reason: String, _ message: String, _ now: Timestamp
    ) {
        conditions.set(type, isTrue ? "True" : "False", reason: reason, message, now: now)
    }
}
