/// Limits for untrusted input.
public enum InputLimits {
    /// The size of one object in bytes, in any encoding: kube-apiserver's limit for a body.
    public static let objectBytesMax = 3 * 1024 * 1024
    /// The size of one stored object in bytes. It exceeds the limit for a body, as the server may add fields.
    public static let storedBytesMax = objectBytesMax + 1024 * 1024
    /// The nesting depth of messages, lists and maps.
    public static let depthMax = 100
    /// The nesting depth of a JSON or YAML document. An object's managed fields are deeper than the object.
    static let documentDepthMax: Int = depthMax + 28
    /// The nesting depth of messages, and of raw JSON, in an object that an earlier version has stored.
    static let storedDepthMax: Int = 2 * depthMax + 8
    /// The nesting depth of JSON that this program wrote, such as that in a stored custom object.
    static let writtenDepthMax = 12 * depthMax
    /// Warnings collected about one object; later ones are dropped, as in Kubernetes.
    public static let issuesMax = 100
    /// The number of times that one object may return to an earlier field or repeat it. Each time may cost as much as
    /// the size of the field.
    public static let returnsMax = 1000
    /// The number of nodes to which the aliases of one YAML document may expand.
    public static let yamlNodesMax = 1_000_000

    /// The bytes that indentation may add to JSON of this size. Deep nesting would add a hundred times the size.
    static func indentationBytesMax(forJSON byteCount: Int) -> Int { 4 * byteCount + (8 << 20) }
}
