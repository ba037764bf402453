import Manifests
import OfflineValidation
import Wire

/// The kustomizations that others include. One may be deployed alone too, with a change that the others override.
enum IncludedKustomizations {
    /// Returns the directories of those that read a changed file, and are in both versions.
    static func affected(by changed: [Path], in current: Repository, _ trees: Trees) -> [Path] {
        let affected = current.graph.affected(by: changed)
        return current.includedUnits.filter { affected.contains($0.file) && trees.previous($0.file).isFile }
            .map(\.directory).sorted()
    }

    /// Returns the units that have a change which the report lacks.
    static func units(of alone: DiffReport, missingFrom report: DiffReport) -> [UnitChange] {
        let shown = Dictionary(grouping: report.units.flatMap(\.objects)) { [$0.kind.rawValue, $0.identity.kind] }
        func isShown(_ object: ObjectChange) -> Bool {
            shown[[object.kind.rawValue, object.identity.kind]]?.contains { other in
                ObjectKey.mayRename(object.identity.name, to: other.identity.name)
                    && (object.kind != .changed || object.fields.allSatisfy { has(other.fields, $0) })
            } == true
        }
        return alone.units.filter { !$0.objects.allSatisfy(isShown) }.map {
            UnitChange(
                title: "\($0.title) (without the kustomizations that include it)", objects: $0.objects,
                privacies: $0.privacies)
        }
    }

    /// The name of a generated object depends on the kustomizations above it.
    private static func has(_ fields: [FieldChange], _ field: FieldChange) -> Bool {
        let isGeneratedName = field.new?.asString.map { ObjectKey.withoutHash($0) != $0 } == true
        return fields.contains { $0.path == field.path && (isGeneratedName || $0.new == field.new) }
    }
}
