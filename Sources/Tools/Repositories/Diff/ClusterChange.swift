import Manifests
import OfflineValidation

/// What an apply does to an object of a cluster.
package enum ClusterChange {
    case added(Manifest)
    /// Its versions before and after.
    case changed(Manifest, Manifest)
    case removed(Manifest)
}

extension DiffReport {
    package init(_ changes: [ClusterChange], in cluster: String) {
        let objects: [ObjectChange] = changes.map { ObjectChange($0) }
        self.init(units: objects.isEmpty ? [] : [UnitChange(title: cluster, objects: objects)], omissions: [])
    }
}

extension ObjectChange {
    fileprivate init(_ change: ClusterChange) {
        switch change {
        case .added(let new):
            self.init(kind: .added, identity: new.identity, file: new.origin.file)
            fields = FieldChange.all(from: nil, to: new)
        case .changed(let old, let new):
            self.init(kind: .changed, identity: new.identity, file: new.origin.file)
            fields = FieldChange.all(from: old, to: new)
            mark(new, errors: [])
        case .removed(let old):
            self.init(kind: .removed, identity: old.identity, file: old.origin.file)
            markLoss()
        }
    }
}
