import Wire

#if canImport(Glibc)
    import Glibc
#else
    import Musl
#endif

/// What reads bytes that nobody vouches for. `MARTLET_FUZZ_TARGET` names the one to be fed.
package enum Target: String, CaseIterable, Sendable {
    case json, yaml, protobuf, stored, patch, apply, selector, log, frame, schema, path, expression, request, message
    case websocket, spdy, snapshot, skeleton, manifest, repository, dump
    case metrics, undelete, certificate

    static let chosen: Target = {
        let name = unsafe getenv("MARTLET_FUZZ_TARGET").map { unsafe String(cString: $0) }
        guard let name, let target = Target(rawValue: name) else {
            let known = allCases.map(\.rawValue).joined(separator: ", ")
            fatalError("MARTLET_FUZZ_TARGET names one of \(known)")
        }
        return target
    }()

    /// Comes back, whatever the input; a broken promise traps.
    package func feed(_ input: [UInt8]) {
        switch self {
        case .json: feedObject(input, .json)
        case .yaml: feedObject(input, .yaml)
        case .protobuf: feedObject(input, .protobuf)
        case .stored: feedStored(input)
        case .patch: feedPatch(input)
        case .apply: feedApply(input)
        case .selector: feedTexts(input)
        case .metrics: feedMetrics(input)
        case .undelete: feedUndelete(input)
        case .certificate: feedCertificate(input)
        case .log: feedLog(input)
        case .frame: feedFrame(input)
        case .schema: feedSchema(input)
        case .path: feedPath(input)
        case .expression: feedExpression(input)
        case .request: feedRequests(input)
        case .message: feedMessages(input)
        case .websocket: feedWebSocket(input)
        case .spdy: feedSPDY(input)
        case .snapshot: feedSnapshot(input)
        case .skeleton: feedSkeleton(input)
        case .manifest: feedManifests(input)
        case .repository: feedRepositoryFile(input)
        case .dump: feedDump(input)
        }
    }
}

/// libFuzzer's entry.
@c(LLVMFuzzerTestOneInput)
public func testOneInput(_ bytes: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
    // libFuzzer lends `count` bytes for the time of the call.
    Target.chosen.feed(unsafe Array(UnsafeBufferPointer(start: bytes, count: count)))
    return 0
}

/// Traps unless two ways came to the same.
func promise(_ isKept: Bool, _ what: @autoclosure () -> String) {
    guard isKept else { fatalError(what()) }
}
