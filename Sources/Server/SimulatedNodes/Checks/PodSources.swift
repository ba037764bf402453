import APIClient
import APIErrors
import Kubernetes
import Wire

/// The ConfigMaps and Secrets of one pod, as far as they have been read.
///
/// Checks look up what they need. What is not known yet counts as correct and is added to ``wanted``; the caller reads
/// these objects and repeats the checks. So nothing is read for a pod that references nothing.
struct PodSources: Sendable {
    enum Kind: String, Sendable {
        case configMap = "ConfigMap"
        case secret = "Secret"
    }

    struct Reference: Hashable, Sendable {
        let kind: Kind
        let name: String

        /// A kubelet's message if the object does not exist.
        var notFound: String { "\(kind.rawValue.lowercased()) \(name.quoted) not found" }
    }

    enum Content: Sendable {
        /// Not read yet, or not readable with the node's permissions.
        case unknown
        case missing
        /// `binaryKeys` can be files of a volume, but not environment variables.
        case found(data: [String: String], binaryKeys: Set<String>)
    }

    private var contents: [Reference: Content] = [:]
    private(set) var wanted: Set<Reference> = []

    mutating func content(of reference: Reference) -> Content {
        if let known = contents[reference] { return known }
        wanted.insert(reference)
        return .unknown
    }

    mutating func record(_ content: Content, of reference: Reference) {
        contents[reference] = content
        wanted.remove(reference)
    }
}

extension PodSources.Content {
    /// An estimate of its memory.
    var byteCount: Int {
        guard case .found(let data, let binaryKeys) = self else { return 0 }
        return data.values.reduce((data.count + binaryKeys.count) * 256) { $0 + $1.utf8.count }
    }

    init(_ map: CoreV1.ConfigMap) { self = .found(data: map.data, binaryKeys: Set(map.binaryData.keys)) }

    init(_ secret: CoreV1.Secret) {
        self = .found(data: secret.data.mapValues { String(decoding: $0, as: UTF8.self) }, binaryKeys: [])
    }
}
