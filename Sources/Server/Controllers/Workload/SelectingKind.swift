import APIClient
import APIErrors
import Kubernetes
import Wire

/// A kind whose objects select others by their labels and control them.
protocol SelectingKind: MessageView {
    /// The selector of the controlled objects; nil selects none.
    var objectSelector: MetaV1.LabelSelector? { get }
}

extension AppsV1.DaemonSet: SelectingKind {
    var objectSelector: MetaV1.LabelSelector? { spec.selector }
}

extension AppsV1.Deployment: SelectingKind {
    var objectSelector: MetaV1.LabelSelector? { spec.selector }
}

extension AppsV1.ReplicaSet: SelectingKind {
    var objectSelector: MetaV1.LabelSelector? { spec.selector }
}

extension AppsV1.StatefulSet: SelectingKind {
    var objectSelector: MetaV1.LabelSelector? { spec.selector }
}

extension BatchV1.Job: SelectingKind {
    var objectSelector: MetaV1.LabelSelector? { spec.selector }
}

extension CoreV1.ReplicationController: SelectingKind {
    var objectSelector: MetaV1.LabelSelector? {
        let labels = spec.selector
        return labels.isEmpty ? nil : MetaV1.LabelSelector { $0.matchLabels = labels }
    }
}

extension LabelSelector {
    /// The selector of an object, which the API has validated.
    init(checked selector: MetaV1.LabelSelector?) throws(APIError) {
        do throws(SelectorError) {
            try self.init(object: selector?.tree)
        } catch {
            throw APIError.noResponse("a selector that the API let pass: \(error)")
        }
    }
}
