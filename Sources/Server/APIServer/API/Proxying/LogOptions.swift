import APIErrors
import Authorization
import Encodings
import Registry
import Wire

/// The parameters of a request for a container's log.
struct LogOptions: Equatable {
    var container = ""
    var follows = false
    var isPrevious = false
    var showsTimes = false
    var sinceSeconds: Int?
    var sinceTime: Timestamp?
    var tailLines: Int?
    var bytesMax: Int?
    /// Whether the certificate of the kubelet is not checked.
    var trustsAnyKubelet = false

    init() {}

    /// - Throws: 400 for a value that cannot be parsed, 422 for one that is out of range.
    init(_ query: QueryParameters, pod: String) throws(APIError) {
        container = query["container"] ?? ""
        follows = query.flag("follow")
        isPrevious = query.flag("previous")
        showsTimes = query.flag("timestamps")
        trustsAnyKubelet = query.flag("insecureSkipTLSVerifyBackend")
        sinceSeconds = try Self.number("sinceSeconds", query)
        tailLines = try Self.number("tailLines", query)
        bytesMax = try Self.number("limitBytes", query)
        if let text = query["sinceTime"], !text.isEmpty {
            do throws(TimestampError) { sinceTime = try Timestamp(parsing: text) } catch {
                throw .badRequest(error.description)
            }
        }
        let causes = self.causes + (query["stream"] == nil ? [] : [Self.forbidden("stream", "may not be specified")])
        guard causes.isEmpty else { throw .invalid(GroupKind(group: "", kind: "PodLogOptions"), pod, causes: causes) }
    }

    private static func number(_ name: String, _ query: QueryParameters) throws(APIError) -> Int? {
        guard let text = query[name], !text.isEmpty else { return nil }
        guard let number = Int(text) else {
            throw .badRequest("strconv.ParseInt: parsing \(text.quoted): invalid syntax")
        }
        return number
    }

    private var causes: [APIError.Cause] {
        var causes: [APIError.Cause] = []
        if let tailLines, tailLines < 0 {
            causes.append(Self.invalid("tailLines", tailLines, "must be greater than or equal to 0"))
        }
        if let bytesMax, bytesMax < 1 {
            causes.append(Self.invalid("limitBytes", bytesMax, "must be greater than 0"))
        }
        if sinceSeconds != nil, sinceTime != nil {
            causes.append(Self.forbidden("", "at most one of `sinceTime` or `sinceSeconds` may be specified"))
        } else if let sinceSeconds, sinceSeconds < 1 {
            causes.append(Self.invalid("sinceSeconds", sinceSeconds, "must be greater than 0"))
        }
        return causes
    }

    private static func invalid(_ field: String, _ value: Int, _ why: String) -> APIError.Cause {
        APIError.Cause(reason: "FieldValueInvalid", message: "Invalid value: \(value): \(why)", field: field)
    }

    private static func forbidden(_ field: String, _ why: String) -> APIError.Cause {
        APIError.Cause(reason: "FieldValueForbidden", message: "Forbidden: \(why)", field: field)
    }

    /// The parameters for the kubelet.
    var query: String {
        var pairs: [(String, String)] = []
        if follows { pairs.append(("follow", "true")) }
        if let bytesMax { pairs.append(("limitBytes", "\(bytesMax)")) }
        if isPrevious { pairs.append(("previous", "true")) }
        if let sinceSeconds { pairs.append(("sinceSeconds", "\(sinceSeconds)")) }
        if let sinceTime { pairs.append(("sinceTime", sinceTime.rfc3339)) }
        if let tailLines { pairs.append(("tailLines", "\(tailLines)")) }
        if showsTimes { pairs.append(("timestamps", "true")) }
        return queryText(pairs)
    }
}

/// Returns `?a=1&b=2`, or an empty text if there are no parameters.
func queryText(_ pairs: [(String, String)]) -> String {
    pairs.isEmpty ? "" : "?" + pairs.map { "\(queryEscaped($0))=\(queryEscaped($1))" }.joined(separator: "&")
}

/// Escapes a name or value for a query, as Go does.
func queryEscaped(_ text: String) -> String {
    PercentEncoding.encode(text) { PercentEncoding.isUnreserved($0) || $0 == UInt8(ascii: " ") }
        .replacing(" ", with: "+")
}
