import APIClient
import Kubernetes
import Wire

/// The claims that are made from templates for a pod or a PodGroup.
struct TemplateClaims {
    private static let annotation = "resource.kubernetes.io/pod-claim-name"
    /// With the suffix that the server adds, a name has at most this length.
    private static let nameMax = 57

    private let owner: Message
    private let ownByEntry: [String?: [ResourceV1.ResourceClaim]]
    /// Create the claims that were not found.
    private(set) var writes: [Write] = []

    /// - Parameter own: The claims that were made for the owner.
    init(of owner: Message, own: [ResourceV1.ResourceClaim]) {
        self.owner = owner
        ownByEntry = Dictionary(grouping: own) { $0.metadata.annotation(Self.annotation) }
    }

    /// Returns the name of the claim for an entry of the owner's `spec.resourceClaims`; nil if it has to be created.
    ///
    /// - Parameter find: Returns a template of the owner's namespace by name.
    mutating func findOrCreate(
        _ entry: String, from template: String, _ find: (String) -> ResourceV1.ResourceClaimTemplate?
    ) -> String? {
        if let claim = ownByEntry[entry]?.first {
            return claim.metadata.name
        }
        let (about, reason) = (CoreV1.ObjectReference(to: owner), "FailedResourceClaimCreation")
        let subject = "\(owner.type.kind)ResourceClaim \(entry)"
        if let found = find(template) {
            let failure = Announcement.Wording(reason: reason, text: "\(subject): create ResourceClaim : ")
            writes.append(
                .deferred { [owner] in
                    .create(
                        Self.claim(entry, found, of: owner).tree,
                        Announcement(regarding: about, success: nil, failure: failure))
                })
        } else {
            let text =
                "\(subject): resource claim template \"\(template)\": "
                + "resourceclaimtemplate.resource.k8s.io \"\(template)\" not found"
            writes.append(.announce(EventNote(.warning, about: about, reason, text)))
        }
        return nil
    }

    private static func claim(_ entry: String, _ template: ResourceV1.ResourceClaimTemplate, of owner: Message)
        -> ResourceV1.ResourceClaim
    {
        let metadata = owner.objectMeta
        var prefix = "\(metadata.name)-\(entry)-"
        let count = prefix.utf8.count
        if count > Self.nameMax {
            let shortened = [metadata.name, entry].map { $0.prefix($0.utf8.count * Self.nameMax / count) }
            prefix = shortened.joined(separator: "-")
        }
        return ResourceV1.ResourceClaim {
            ($0.metadata.namespace, $0.metadata.generateName) = (metadata.namespace, prefix)
            $0.metadata.labels = template.spec.metadata.labels
            $0.metadata.annotations = template.spec.metadata.annotations
            $0.metadata.annotations[Self.annotation] = entry
            $0.metadata.ownerReferences = [MetaV1.OwnerReference(controller: owner)]
            $0.spec = template.spec.spec
        }
    }
}
