import Wire

/// A field or a list item in which two versions of an object differ.
package struct FieldChange: Hashable, Sendable {
    package enum Kind: String, Sendable {
        case added, removed, changed
        /// The values are the keys of a list's items.
        case reordered
    }

    package let kind: Kind
    /// `spec.containers[name=web].image`
    package var path: String
    /// Nil if the field is absent or hidden.
    package var old: Value?
    package var new: Value?
    /// Whether the values belong to a Secret.
    package let isHidden: Bool

    /// The same change without its values.
    package var hidden: FieldChange { FieldChange(kind: kind, path: path, old: nil, new: nil, isHidden: true) }

    /// Whether the change is at a path such as `spec.template`, or below it.
    package func isWithin(_ outer: String) -> Bool {
        path == outer || path.hasPrefix(outer + ".") || path.hasPrefix(outer + "[")
    }
}
