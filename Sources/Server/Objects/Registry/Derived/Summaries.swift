import Wire

/// What readers have derived from stored versions, so that the next reader neither reads nor decodes them.
final class Summaries: Sendable {
    /// The encoded size up to which a decoded object is kept.
    static let decodedBytesMax: Int = 2048
    /// The size from which reading an object in place costs more than a lookup.
    static let largeBytesMin: Int = 2048

    /// Small objects that many writes read, such as namespaces and service accounts.
    let decoded: VersionCache<Message> = VersionCache(bytesMax: 4 << 20)
    /// Of large objects that tokens are bound to.
    let headers: VersionCache<ObjectHeader> = VersionCache(bytesMax: 4 << 20)
    /// The values of the fields that a selector names.
    let fields: VersionCache<[String]> = VersionCache(bytesMax: 16 << 20)
    let createdFields: CreatedFields = CreatedFields()
    /// Of large Secrets.
    let secrets: VersionCache<SecretSummary> = VersionCache(bytesMax: 16 << 20)
}
