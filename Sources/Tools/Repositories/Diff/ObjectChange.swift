import Manifests
import OfflineValidation
import Wire

/// An object that a change adds, changes or removes.
struct ObjectChange: Hashable {
    enum Kind: String { case added, changed, removed }

    /// What a reviewer must not miss.
    struct Mark: Hashable {
        enum Kind: String, CaseIterable { case rejected, deletion, restart }

        let kind: Kind
        let message: String
    }

    let kind: Kind
    let identity: ObjectIdentity
    /// The source file or template.
    let file: String
    /// Set if the object has moved between plain files, which may be applied to different clusters.
    var previousFile: String?
    var fields: [FieldChange] = []
    /// The paths of the fields that differ each time the chart is rendered.
    var randomFields: [String] = []
    var marks: [Mark] = []

    private static let workloads: Set<String> = [
        "Deployment.apps", "StatefulSet.apps", "DaemonSet.apps", "Rollout.argoproj.io",
    ]
    private static let losses: [String: String] = [
        "PersistentVolumeClaim": "removing the claim can delete its volume's data",
        "Namespace": "removing the namespace deletes all objects in it",
        Definition.qualifiedKind: "removing the definition deletes all objects of its kind",
    ]

    static func isLoss(_ removed: ObjectIdentity) -> Bool { losses[removed.qualifiedKind] != nil }

    /// Adds the marks of a removed object.
    mutating func markLoss() {
        if let message = Self.losses[identity.qualifiedKind] { marks.append(Mark(kind: .deletion, message: message)) }
    }

    /// Adds the marks of an added or a changed object.
    mutating func mark(_ manifest: Manifest, errors: [Finding]) {
        let subject: String = kind == .added ? "the object" : "the update"
        marks += errors.map { error in
            let reason: String = (fields.contains(where: \.isHidden) ? error.withoutValues : error).message
            let note: String = error.isAboutUpdate ? error.suggestion.map { " (\($0))" } ?? "" : ""
            return Mark(kind: .rejected, message: "the server would reject \(subject): \(reason)\(note)")
        }
        guard kind == .changed, errors.isEmpty, Self.workloads.contains(identity.qualifiedKind),
            fields.contains(where: { $0.isWithin("spec.template") }), let spec = manifest.content?.map("spec"),
            spec["replicas"] != .int(0), spec["paused"] != .bool(true),
            spec.text("updateStrategy", "type") != "OnDelete"
        else { return }
        marks.append(Mark(kind: .restart, message: "its pods will restart"))
    }
}

/// The changes of one unit.
struct UnitChange {
    let title: String
    /// The titles of the units that had its objects, if they were others.
    var previousTitles: [String] = []
    var objects: [ObjectChange] = []
    /// Why fields lack their values.
    var privacies: Set<Privacy> = []
}

/// A unit or a part of one that could not be rendered or read.
struct Omission: Hashable {
    enum Version: String { case previous, current }

    let version: Version
    let unit: String
    let file: String
    let line: Int
    let reason: String
    /// False if the rest of the unit is compared.
    let isWhole: Bool
    /// Whether the cause is no fault of the repository, such as a chart that is not downloaded.
    var isExpected = false
    var lacksRenderer = false
}
