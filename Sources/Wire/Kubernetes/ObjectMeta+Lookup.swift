internal import Wire

/// Single entries, without the dictionaries that ``labels`` and ``annotations`` make.
extension MetaV1.ObjectMeta {
    public func label(_ key: String) -> String? { tree.text(key, in: 11) }

    public func annotation(_ key: String) -> String? { tree.text(key, in: 12) }
}
