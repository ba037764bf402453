import Wire

/// The mutating webhooks or policies to run again because the object has changed since their first run.
///
/// - Source: the files reinvocationcontext.go of Kubernetes' plugins.
struct Reinvocation: Sendable {
    /// Whether this is the second run of the plugins, which is the last.
    var isRunning = false
    /// A webhook or policy has changed the object.
    private(set) var isNeeded = false
    private var called: Set<String> = []
    private var due: Set<String> = []
    /// The object after the last of them.
    private var output: Message?

    /// Call this before the first of them: other plugins may have changed the object since.
    mutating func begin(_ object: Message) {
        if isRunning, output != object { makeCalledDue() }
    }

    /// Call this after the last of them.
    mutating func end(_ object: Message) { output = object }

    func isDue(_ id: String) -> Bool { !isRunning || due.contains(id) }

    /// - Parameter isReinvoked: Whether it runs again if the object changes after it.
    mutating func record(_ id: String, isReinvoked: Bool, hasChangedObject: Bool) {
        if hasChangedObject {
            makeCalledDue()
            isNeeded = true
        }
        if isReinvoked { called.insert(id) }
    }

    private mutating func makeCalledDue() {
        due.formUnion(called)
        called = []
    }
}
