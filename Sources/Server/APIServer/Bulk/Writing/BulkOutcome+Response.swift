import API
import APIErrors
import Registry
import StoreCore
import Wire

extension BulkOutcome {
    /// Returns the outcome of all attempts, of which this is the last.
    func following(_ verdict: Repetition.Verdict) -> BulkOutcome {
        switch verdict {
        case .asResponded, .again: self
        case .deleted: BulkOutcome(id: id, code: 200)
        case .notDone(let error): BulkOutcome(id: id, error)
        case .unknown(let error): BulkOutcome(id: id, error, effect: .unknown)
        }
    }

    /// The outcome of an executed operation, with as much of the object as the client wants.
    init(id: UInt64, _ response: ObjectResponse, _ view: View, _ encoding: ObjectEncoding) {
        switch response.result {
        case .failure(let error): self.init(id: id, error)
        case .success(let outcome):
            self.init(id: id, code: response.result.httpStatus)
            guard view != .none else { return }
            do throws(APIError) { try describe(outcome, view, encoding) } catch {
                // The write has happened, so its outcome stays a success.
                warnings.append("the object cannot be shown: \(error.message)")
            }
        }
        warnings += response.warnings
    }

    private mutating func describe(
        _ outcome: Outcome, _ view: View, _ encoding: ObjectEncoding
    ) throws(APIError) {
        switch outcome {
        case .object(let stored, _):
            do throws(ProtobufError) {
                let header = try ObjectHeader(stored.bytes)
                (namespace, name, uid) = (header.namespace, header.name, header.uid)
            } catch { throw .internalError("\(error)") }
            if stored.revision != .none { resourceVersion = "\(stored.revision)" }
            if view == .object { object = try stored.encoded(as: encoding.response(for: stored.type)) }
        case .tree(let tree, _):
            if view == .object { object = ObjectCodec.encode(tree, encoding.mediaType) }
        case .list, .watch: break
        }
    }
}

extension ObjectEncoding {
    fileprivate var mediaType: MediaType {
        switch self {
        case .protobuf: .protobuf
        case .json: .json
        case .yaml: .yaml
        }
    }

    /// Custom resources have no protobuf form, and are JSON instead.
    func response(for type: MessageType) -> ResponseFormat.Encoding {
        switch self {
        case .protobuf: type.isCustom ? .json : .protobuf
        case .json: .json
        case .yaml: .yaml
        }
    }
}
