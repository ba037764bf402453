import APIClient
import APIErrors
import Wire

/// The control loop of a controller that handles each object of one kind by itself.
struct ObjectLoop<Kind: MessageView>: Sendable {
    private let loop: ControllerLoop
    private let writer: Writer
    private let objects: Informer

    /// - Parameter concerns: Whether a new or changed object needs the controller.
    init(
        _ context: ControllerContext, workersMin: Int = 1,
        where concerns: @escaping @Sendable (Kind) -> Bool = { _ in true }
    ) {
        loop = ControllerLoop(context, workersMin: workersMin)
        writer = Writer(context)
        objects = context.informers.informer(Kind.messageType)
        loop.reconciles(objects) { $0.new.flatMap { Kind($0) }.map(concerns) == true }
    }

    /// Runs until the task is cancelled, and carries out what `work` decides for each object.
    func run(_ work: @escaping @Sendable (Kind) async throws(APIError) -> Decision) async {
        await loop.run { key throws(APIError) in
            guard let object = objects.view(Kind.self, key) else { return nil }
            return try await writer.perform(try await work(object))
        }
    }
}
