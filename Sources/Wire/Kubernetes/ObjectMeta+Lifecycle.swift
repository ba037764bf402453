internal import Wire

extension MetaV1.ObjectMeta {
    /// The owner that controls the object.
    public var controllerReference: MetaV1.OwnerReference? { ownerReferences.first(where: \.isController) }

    /// Whether the object has a deletion timestamp.
    public var isBeingDeleted: Bool { deletionTimestamp != nil }
}

extension MetaV1.OwnerReference {
    public var isController: Bool { controller == true }
}
