public import Wire

/// The table columns of one kind.
public struct TableLayout: Sendable {
    /// A condition of the whole row, such as a completed pod.
    public struct RowCondition: Hashable, Sendable {
        public let type: String
        public let reason: String
        public let message: String
    }

    public let columns: [TableColumn]
    private let makeCells: @Sendable (Message, Timestamp) -> [Value]
    private let makeCondition: @Sendable (Message) -> RowCondition?
    /// Splits an object that has several rows.
    private var split: (@Sendable (Message) -> [Message])?
    /// The order of rows, if it is not that of the names.
    private var precedes: (@Sendable (Message, Message) -> Bool)?

    /// - Parameter read: Computes the values for all columns, once for each object.
    init<Subject>(
        _ columns: [Column<Subject>],
        condition: @escaping @Sendable (Message) -> RowCondition? = { _ in nil },
        read: @escaping @Sendable (Message) -> Subject
    ) {
        self.columns = columns.map(\.definition)
        makeCondition = condition
        makeCells = { object, now in
            let row = Row(object: object, subject: read(object), now: now)
            return columns.map { $0.cell(row) }
        }
    }

    /// A layout that uses the typed view of the objects.
    init<View: MessageView>(_ view: View.Type, _ columns: [Column<View>]) {
        self.init(columns) { View($0) ?? View() }
    }

    /// The layout of objects with several rows.
    ///
    /// - Parameter rows: Returns an object of the same kind for each row.
    func split(_ rows: @escaping @Sendable (Message) -> [Message]) -> TableLayout {
        var layout = self
        layout.split = rows
        return layout
    }

    /// The layout of objects that tables have in an order of their own.
    func ordered<View: MessageView>(_ precedes: @escaping @Sendable (View, View) -> Bool) -> TableLayout {
        var layout = self
        layout.precedes = { precedes(View(unchecked: $0), View(unchecked: $1)) }
        return layout
    }

    /// Whether a table has to have all objects before its first row.
    public var isOrdered: Bool { precedes != nil }

    /// Returns the objects in the order of their rows.
    public func inOrder(_ objects: [Message]) -> [Message] { precedes.map { objects.sorted(by: $0) } ?? objects }

    /// Returns an object for each row; usually the object itself.
    func rows(of object: Message) -> [Message] { split?(object) ?? [object] }

    /// Returns the cells of an object: strings, integers and booleans.
    public func cells(of object: Message, now: Timestamp) -> [Value] { makeCells(object, now) }

    /// Returns the condition of the row; usually nil.
    public func condition(of object: Message) -> RowCondition? { makeCondition(object) }

    /// Returns the layout of a kind. The default has name and creation time.
    public static func layout(of type: MessageType) -> TableLayout {
        type.structure.map(customLayout) ?? byType[ObjectIdentifier(type)] ?? plain
    }

    private static let plain = TableLayout(
        [Column<Message>.name, .createdAt], read: { $0 })

    private static let byType: [ObjectIdentifier: TableLayout] = {
        var byType: [ObjectIdentifier: TableLayout] = [:]
        for entries in [
            coreLayouts, nodeAndEventLayouts, storageLayouts, workloadLayouts,
            networkLayouts, authorizationLayouts, autoscalingLayouts, metricsLayouts, schedulingLayouts,
            otherLayouts,
        ] {
            for (type, layout) in entries { byType[ObjectIdentifier(type)] = layout }
        }
        return byType
    }()

    /// Layouts by type, from the files in Kinds/.
    typealias Entries = [(MessageType, TableLayout)]

    /// Returns a layout with its type, for the lists in Kinds/.
    static func of<View: MessageView>(
        _ view: View.Type, _ columns: [Column<View>]
    ) -> (MessageType, TableLayout) {
        (View.messageType, TableLayout(view, columns))
    }
}
