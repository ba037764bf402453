/// Warnings about valid objects: fields that are ignored or deprecated, and values that are probably
/// mistakes.
///
/// - Source: WarningsOnCreate and WarningsOnUpdate of Kubernetes v1.36.
enum ObjectWarnings {
    /// Clients receive no more warnings than this, so searches for pairs stop here.
    static let countMax = 100
}
