import APIErrors
import StoreCore
import Wire

/// The result of all writes with one key, as the general path has made it for one of them.
///
/// It has no rules of its own. The general path runs with a marker in the place of each variable, and the markers in its
/// result become the places of the template. It then has to give the general path's result for the real values too.
final class Recipe: Sendable {
    let key: [UInt8]
    /// Nil if the write changes nothing.
    let stored: Template?
    /// The response, whose last variable is the revision; nil if it is not wanted in JSON.
    let json: Template?
    let status: Int
    let randomCount: Int
    let measurements: [Rehearsal.Measurement]

    var byteCount: Int { key.count + (stored?.byteCount ?? 0) + (json?.byteCount ?? 0) }

    /// One for a pod's token volume, and one for a generated name.
    private static let randomsMax: Int = 2

    /// Returns nil if the write has no recipe.
    init?(for write: ScannedWrite, _ operation: Operation, _ registry: Registry) async {
        let seed: UInt64 = .random(in: 0 ... .max)
        var values: Variables = write.variables
        var markers: Variables = write.variables.markers(seed: seed)
        func choose(seed: UInt64) -> ServerChoices {
            guard write.current == nil else { return ServerChoices() }
            return ServerChoices(
                uid: values.nextMarker(.uid, seed: seed),
                randoms: (0..<Self.randomsMax).map { _ in .random(in: 0 ... .max) })
        }
        var choices: ServerChoices = choose(seed: seed &+ 1)
        var marked: ServerChoices = choose(seed: seed)
        guard
            let real = await Rehearsal.run(
                operation, over: write.current, at: write.now(values), choices, in: registry),
            real.object.isCanonical, let (probe, current) = try? write.replacing(markers, in: operation),
            let result = await Rehearsal.run(probe, over: current, at: write.now(markers), marked, in: registry)
        else { return nil }
        choices.randoms.removeLast(choices.randoms.count - real.randomCount)
        marked.randoms.removeLast(marked.randoms.count - real.randomCount)
        choices.add(to: &values)
        marked.add(to: &markers)
        key = write.key
        status = real.status
        randomCount = real.randomCount
        measurements = real.measurements
        if real.object.bytes == write.current?.bytes {
            guard result.object.bytes == current?.bytes else { return nil }
            stored = nil
            json = nil
            return
        }
        stored = Template(result.object.bytes, of: result.object.type, markers: markers)
        guard stored?.filled(with: values) == real.object.bytes else { return nil }
        json = operation.write.wantsJSON ? Self.json(result.object, markers, giving: real.object, values, seed) : nil
    }

    private static func json(
        _ marked: EncodedObject, _ markers: Variables, giving real: EncodedObject, _ values: Variables, _ seed: UInt64
    ) -> Template? {
        let revision: String = markers.nextMarker(.version, seed: seed)
        var markers: Variables = markers
        var values: Variables = values
        markers.append(revision, .version)
        values.append("1", .version)
        guard let json = Int64(revision).flatMap(marked.responseJSON) else { return nil }
        let template: Template? = Template(json, of: nil, markers: markers)
        return template?.filled(with: values) == real.responseJSON(at: 1) ? template : nil
    }
}

extension EncodedObject {
    /// Returns what ``json`` would be at a revision; nil for damaged bytes.
    func responseJSON(at revision: Int64) -> [UInt8]? {
        var writer: ByteWriter = ByteWriter()
        var transcoder: Transcoder = Transcoder()
        do throws(ProtobufError) {
            try bytes.withRawSpan { (bytes) throws(ProtobufError) in
                try transcoder.transcode(protobuf: bytes, as: type, resourceVersion: revision, into: &writer)
            }
        } catch { return nil }
        writer.append(UInt8(ascii: "\n"))
        return writer.array()
    }
}
