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
    let steps: Rehearsal.Steps

    var byteCount: Int { key.count + (stored?.byteCount ?? 0) + (json?.byteCount ?? 0) }

    /// One for a pod's token volume, and one for a generated name.
    private static let randomsMax: Int = 2

    /// Returns nil if the write has no recipe.
    init?(for write: ScannedWrite, _ original: Operation, _ registry: Registry) async {
        var operation: Operation = original
        // An ID only replaces the server's random choices.
        operation.write.requestID = ""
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
            let result = await Rehearsal.run(probe, over: current, at: write.now(markers), marked, in: registry),
            result.steps.annotations == real.steps.annotations,
            current == nil || Self.keepsVariablesApart(result.object, markers, values, write.kind)
        else { return nil }
        choices.randoms.removeLast(choices.randoms.count - real.steps.randomCount)
        marked.randoms.removeLast(marked.randoms.count - real.steps.randomCount)
        choices.add(to: &values)
        marked.add(to: &markers)
        key = write.key
        status = real.status
        steps = real.steps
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

    /// Whether the variable fields of a result have only markers, and its other fields have none.
    ///
    /// An update compares each field with its stored value, and a key says only which *variables* are equal. If a default
    /// copies a constant into a variable field, or the reverse, the key does not say whether the field changes.
    private static func keepsVariablesApart(
        _ result: EncodedObject, _ markers: Variables, _ values: Variables, _ kind: RecipeKind
    ) -> Bool {
        var skeleton: Skeleton = Skeleton()
        guard (try? skeleton.add(protobuf: result.bytes, kind.paths)) != nil else { return false }
        let constants: [UInt8] = skeleton.key()
        return skeleton.variables.isSubset(of: markers)
            && Template(constants, of: nil, markers: markers)?.filled(with: values) == constants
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
