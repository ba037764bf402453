import APIErrors
import StoreCore
import Wire

/// The result of all creates with one key, as the general path has made it for one of them.
///
/// It has no rules of its own. The general path runs with a marker in the place of each variable, and the markers in its
/// result become the places of the template. It then has to give the general path's result for the real values too.
final class Recipe: Sendable {
    let key: [UInt8]
    let stored: Template
    /// The response, whose last variable is the revision; nil if it is not wanted in JSON.
    let json: Template?
    let steps: RecipeRecorder.Steps

    var byteCount: Int { key.count + stored.byteCount + (json?.byteCount ?? 0) }

    /// One for a pod's token volume, and one for a generated name.
    private static let randomsMax: Int = 2

    /// Returns nil if the write has no recipe.
    init?(for write: ScannedWrite, _ original: Operation, _ registry: Registry) async {
        var operation: Operation = original
        // An ID only replaces the server's random choices.
        operation.write.requestID = nil
        let seed: UInt64 = .random(in: 0 ... .max)
        var values: Variables = write.variables
        var markers: Variables = write.variables.markers(seed: seed)
        func choose(seed: UInt64) -> ServerChoices {
            ServerChoices(
                uid: values.nextMarker(.uid, seed: seed),
                randoms: (0..<Self.randomsMax).map { _ in .random(in: 0 ... .max) })
        }
        var choices: ServerChoices = choose(seed: seed &+ 1)
        var marked: ServerChoices = choose(seed: seed)
        guard let real = await RecipeRecorder.run(operation, at: write.now(values), choices, in: registry),
            real.object.isCanonical, let probe = try? write.replacing(markers, in: operation),
            let result = await RecipeRecorder.run(probe, at: write.now(markers), marked, in: registry),
            result.steps.annotations == real.steps.annotations
        else { return nil }
        choices.randoms.removeLast(choices.randoms.count - real.steps.randomCount)
        marked.randoms.removeLast(marked.randoms.count - real.steps.randomCount)
        choices.add(to: &values)
        marked.add(to: &markers)
        guard let template = Template(result.object.bytes, of: result.object.type, markers: markers),
            template.filled(with: values) == real.object.bytes
        else { return nil }
        key = write.key
        steps = real.steps
        stored = template
        json = operation.wantsJSON ? Self.json(result.object, markers, giving: real.object, values, seed) : nil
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
