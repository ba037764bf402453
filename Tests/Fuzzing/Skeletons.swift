import Wire

private let podType: MessageType = Schema.messageType("kubernetes.core.v1.Pod")
private let podPaths = VariablePaths(
    of: podType,
    [
        ("metadata.name", .value(.name)), ("metadata.generateName", .value(.prefix)), ("metadata.uid", .value(.uid)),
        ("metadata.labels", .values(.labelValue)), ("metadata.annotations", .annotations),
        ("spec.containers.image", .value(.image)), ("spec.containers.args", .value(.text)),
        ("spec.containers.env.value", .value(.environmentValue)),
    ])

/// A request body with a pod. Its skeleton and its variables give the same object again. It is valid if it is valid with
/// other values, since a recipe does not decode it.
func feedSkeleton(_ input: [UInt8]) {
    let isJSON: Bool = !input.starts(with: "k8s".utf8)
    var skeleton = Skeleton()
    guard let part = isJSON ? try? skeleton.add(json: input, podPaths) : try? skeleton.add(protobuf: input, podPaths)
    else { return }
    let template: Template = part.template(in: skeleton.key())
    func decoded(_ bytes: [UInt8]) -> [UInt8]? {
        (try? ObjectCodec.decode(bytes, isJSON ? .json : .protobuf, default: podType)).flatMap {
            $0.object.type === podType ? ObjectCodec.bytes($0.object) : nil
        }
    }
    let object: [UInt8]? = decoded(input)
    let variables: Variables = skeleton.variables
    promise(decoded(template.filled(with: variables)) == object, "the skeleton gives another object: \(input)")
    let marked: [UInt8] = template.filled(with: variables.markers(seed: 1))
    promise(object != nil || decoded(marked) == nil, "an invalid body has the skeleton of a valid one: \(input)")
}
