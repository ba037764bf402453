package import Kubernetes
public import Wire

extension ObjectRules {
    /// Sets the fields of a new object that the server controls: its metadata, initial status and generation, and
    /// fields that some kinds derive from the request.
    ///
    /// The name must already be generated. The store sets the resourceVersion.
    public static func prepareForCreate(_ tree: inout Message, _ context: ValidationContext) {
        guard isStored(tree.type) else { return fillQuestion(&tree, context) }
        let rules = KindRules.of(tree.type)
        tree.modify("metadata") { (metadata: inout MetaV1.ObjectMeta) in
            metadata.uid = context.uid
            metadata.creationTimestamp = context.now
            metadata.deletionTimestamp = nil
            metadata.deletionGracePeriodSeconds = nil
            metadata.selfLink = ""
            if let first = rules.generation.first { metadata.generation = first }
        }
        if tree.type.hasStatusSubresource, tree.type !== CoreV1.Node.messageType { tree["status"] = nil }
        context.disabledFields.remove(from: &tree, old: nil)
        tree.apply(rules.preparation, context)
        CustomObjectRules.prepareForCreate(&tree)
    }

    /// Sets the creation time of a SelfSubjectReview. Other reviews, which are not stored, have none.
    private static func fillQuestion(_ tree: inout Message, _ context: ValidationContext) {
        guard tree.type === AuthenticationV1.SelfSubjectReview.messageType else { return }
        tree.modify("metadata") { (metadata: inout MetaV1.ObjectMeta) in
            metadata.creationTimestamp = context.now
        }
    }

    /// Restores the fields that this request may not change: the status, or everything except the status, and the
    /// fields that the server controls. Increases the generation after a change.
    ///
    /// - Parameter subresource: `status`, `resize`, ...; nil for the object itself.
    public static func prepareForUpdate(
        _ new: inout Message, old: Message, subresource: String? = nil,
        _ context: ValidationContext
    ) {
        let rules = KindRules.of(new.type)
        keepMetadata(&new, old)
        keepOthersFields(&new, old, subresource, rules)
        var isSentChanged: Bool = false
        if case .sentChanges = rules.generation {
            isSentChanged = context.sent.hasFraction(in: "timeAdded") || rules.generation.grows(from: old, to: new)
        }
        context.disabledFields.remove(from: &new, old: old)
        rules.prepareForUpdate?(&new, old, subresource, context)
        CustomObjectRules.prepareForUpdate(&new, old: old, subresource: subresource)
        if subresource != "status", isSentChanged || rules.generation.grows(from: old, to: new) {
            new.modify("metadata") { (metadata: inout MetaV1.ObjectMeta) in
                metadata.raiseGeneration()
            }
        }
    }

    private static func keepMetadata(_ new: inout Message, _ old: Message) {
        let old = ObjectRules.metadata(of: old)
        new.modify("metadata") { (metadata: inout MetaV1.ObjectMeta) in
            metadata.generation = old.generation
            if metadata.uid.isEmpty { metadata.uid = old.uid }
            metadata.creationTimestamp = old.creationTimestamp
            if old.isBeingDeleted { metadata.deletionTimestamp = old.deletionTimestamp }
            if metadata.deletionGracePeriodSeconds == nil {
                metadata.deletionGracePeriodSeconds = old.deletionGracePeriodSeconds
            }
        }
    }

    /// Restores the status in an update of the object, and everything else in an update of the status.
    private static func keepOthersFields(
        _ new: inout Message, _ old: Message, _ subresource: String?, _ rules: KindRules
    ) {
        guard new.type.hasStatusSubresource else { return }
        guard subresource == "status" else {
            if subresource != "approval" { new["status"] = old["status"] }
            return
        }
        for field in new.type.fields where field.name != "metadata" && field.name != "status" {
            new[field.number] = old[field.number]
        }
        if rules.metadataKeptByStatus.isEmpty { return }
        new.modify("metadata") { (metadata: inout MetaV1.ObjectMeta) in
            metadata.restore(rules.metadataKeptByStatus, from: ObjectRules.metadata(of: old))
        }
    }
}

extension MetaV1.ObjectMeta {
    /// The metadata that clients write.
    static let writtenFields = ["labels", "annotations", "finalizers", "ownerReferences", "deletionTimestamp"]

    /// Restores `fields` of the metadata to their old values.
    mutating func restore(_ fields: [String], from old: MetaV1.ObjectMeta) {
        for name in fields where !tree.hasSame(name, as: old.tree) { tree[name] = old.tree[name] }
    }
}

extension MessageType {
    /// Whether the status has its own subresource.
    var hasStatusSubresource: Bool {
        field("status") != nil
            && (resource?.subresources.contains { $0.name == "status" } ?? false)
    }
}

extension Message {
    /// Changes a nested message through its typed view.
    mutating func modify<View: MessageView>(_ name: String, _ body: (inout View) -> Void) {
        guard let field = type.field(name) else { return }
        body(&self[view: field.number])
    }
}

extension MetaV1.ObjectMeta {
    /// Saturates, because some kinds keep the generation that their creator has sent.
    package mutating func raiseGeneration() { generation = Int(SaturatingInt(generation) + 1) }
}
