/// The container images of a pod.
public struct PodImages: Hashable, Sendable {
    /// Of all containers and volumes; a name occurs as often as it is used.
    public var names: [String]
    /// Init containers included.
    public var containerCount: Int

    public init(_ names: [String] = [], containerCount: Int = 0) {
        (self.names, self.containerCount) = (names.map(Self.withTag), containerCount)
    }

    private static func withTag(_ name: String) -> String {
        let end = name.lastIndex(of: "/") ?? name.startIndex
        return name[end...].contains(":") ? name : name + ":latest"
    }
}

/// An image on a node, under one of its names.
public struct NodeImage: Hashable, Sendable {
    public var name: String
    public var sizeBytes: SaturatingInt

    public init(_ name: String, sizeBytes: SaturatingInt) { (self.name, self.sizeBytes) = (name, sizeBytes) }
}

/// The nodes that have each image.
struct ImageTable {
    struct Image {
        /// As the first node reported it.
        var sizeBytes: SaturatingInt
        var nodes: Set<Int> = []
    }

    private(set) var byName: [String: Image] = [:]

    mutating func add(_ images: [NodeImage], on node: Int) {
        for image in images {
            byName[image.name, default: Image(sizeBytes: image.sizeBytes)].nodes.insert(node)
        }
    }

    mutating func remove(_ images: [NodeImage], from node: Int) {
        for image in images {
            byName[image.name]?.nodes.remove(node)
            if byName[image.name]?.nodes.isEmpty == true { byName[image.name] = nil }
        }
    }
}

/// ImageLocality: nodes that have the images of a class are better, the more so the larger these are.
struct ImageScores {
    /// An image on few nodes counts less, so that these do not get all pods.
    private var images: [(nodes: Set<Int>, bytes: SaturatingInt)] = []
    private let bytesMax: SaturatingInt

    private static let bytesMin: SaturatingInt = 23 << 20
    private static let containerBytesMax: SaturatingInt = 1000 << 20

    /// - Returns: nil if all nodes have the score 0.
    init?(_ podClass: PodClass, _ table: borrowing NodeTable) {
        let wanted = podClass.key.images
        bytesMax = Self.containerBytesMax * SaturatingInt(wanted.containerCount)
        guard wanted.containerCount > 0, !table.images.byName.isEmpty else { return nil }
        for name in wanted.names {
            guard let image = table.images.byName[name] else { continue }
            let part = Double(image.nodes.count) / Double(table.nodeCount)
            images.append((image.nodes, SaturatingInt(Double(image.sizeBytes) * part)))
        }
        if images.reduce(SaturatingInt.zero, { $0 + $1.bytes }) <= Self.bytesMin { return nil }
    }

    func score(_ node: Int) -> Int32 {
        let bytes: SaturatingInt = images.reduce(0) { $1.nodes.contains(node) ? $0 + $1.bytes : $0 }
        let counted: SaturatingInt = min(max(bytes, Self.bytesMin), bytesMax) - Self.bytesMin
        return Int32(Int64(100 * counted / (bytesMax - Self.bytesMin)))
    }

    /// Adds the weighted score to `totals`.
    func add(to totals: Column<Int32>, _ weight: Int32) {
        for node in Set(images.flatMap(\.nodes)) { totals[node] &+= weight * score(node) }
    }

    // MARK: For decisions that do not look at all nodes

    /// The scores change only with these numbers, or when a node gets or loses an image.
    var bytes: [SaturatingInt] { images.map(\.bytes) }
    var nodeCount: Int { images.reduce(0) { $0 + $1.nodes.count } }
    func forEachNode(_ body: (Int) -> Void) { for image in images { image.nodes.forEach(body) } }
}
