import APIClient
import APIErrors
import Kubernetes
import Synchronization
import Wire

/// Tells kubelets, by an annotation, how long they may keep Secrets and ConfigMaps: the longer, the more nodes there are.
public final class NodeTTLController: Controller {
    public static let name = "ttl-controller"

    private let loop: ControllerLoop
    private let writer: Writer
    private let nodes: Informer
    private let time = Mutex(CacheTime())

    public init(_ context: ControllerContext) {
        loop = ControllerLoop(context, workersMin: NodeController.workersMin)
        writer = Writer(context)
        nodes = context.informers.informer(CoreV1.Node.messageType)
        loop.reconciles(nodes) { $0.new != nil }.ignoresReads(of: nodes)
    }

    public func run() async {
        await loop.run { [self] key throws(APIError) in
            let seconds = time.withLock { $0.seconds(nodeCount: nodes.count) }
            guard let node = nodes.view(CoreV1.Node.self, key) else { return nil }
            try await writer.perform(Self.writes(node, seconds: seconds))
            return nil
        }
    }

    private static let annotation = "node.alpha.kubernetes.io/ttl"

    static func writes(_ node: CoreV1.Node, seconds: Int) -> [Write] {
        guard !node.metadata.isBeingDeleted, node.metadata.annotation(annotation) != String(seconds) else { return [] }
        let json = "{\"metadata\":{\"annotations\":{\"\(annotation)\":\"\(seconds)\"}}}"
        return [.patch(node.tree, Patch(.merge, json: json))]
    }
}

/// How long nodes may keep objects, by the size of the cluster. The sizes overlap, so that a node more or less does not
/// change all nodes again and again.
struct CacheTime: Sendable {
    private static let steps: [(nodes: ClosedRange<Int>, seconds: Int)] = [
        (0...100, 0), (90...500, 15), (450...1000, 30), (900...2000, 60), (1800...Int.max, 300),
    ]
    private var step = 0

    mutating func seconds(nodeCount: Int) -> Int {
        while nodeCount > Self.steps[step].nodes.upperBound { step += 1 }
        while nodeCount < Self.steps[step].nodes.lowerBound { step -= 1 }
        return Self.steps[step].seconds
    }
}
