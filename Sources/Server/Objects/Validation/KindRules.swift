import APIErrors
internal import Kubernetes
public import Wire

/// The rules of one kind in addition to its schema: defaults, checks and updates.
///
/// `Kinds` declares one value for each kind with rules other than those of its metadata.
public final class KindRules: Sendable {
    /// Differences between kinds in the registry.
    public struct Traits: OptionSet, Sendable {
        public let rawValue: Int
        public init(rawValue: Int) { self.rawValue = rawValue }

        /// A PUT creates an object that does not exist.
        public static let createdByUpdate = Traits(rawValue: 1 << 0)
        /// An update must have a resourceVersion.
        public static let updateNamesVersion = Traits(rawValue: 1 << 1)
        /// A deletion returns the object instead of a Status.
        public static let deletionReturnsObject = Traits(rawValue: 1 << 2)
        /// A deletion without a propagation policy orphans the dependents, for compatibility with clients from before
        /// the garbage collector.
        public static let orphansDependents = Traits(rawValue: 1 << 3)
        /// A deletion never involves the garbage collector.
        public static let hasNoDependents = Traits(rawValue: 1 << 4)
        /// An update may keep privileged containers that the cluster does not allow.
        static let keepsPrivileged = Traits(rawValue: 1 << 5)
    }

    typealias UpdateStep = @Sendable (inout Message, Message, String?, ValidationContext) -> Void
    typealias CreateCheck = @Sendable (Message, inout ErrorCollector) -> Void
    typealias UpdateCheck = @Sendable (Message, Message, String?, inout ErrorCollector) -> Void
    typealias StatusCheck = @Sendable (Message, Message, inout ErrorCollector) -> Void
    typealias Warnings = @Sendable (Message, Message?) -> [Diagnostic]

    public let traits: Traits
    /// Nil for kinds without a declaration.
    let type: MessageType?
    let names: Syntax.Check
    let generation: Generation
    let defaults: [TypeDefaults]
    let checks: [TypeChecks]
    let immutableFields: [ImmutableField]
    let checksWholeUpdate: Bool
    let preparation: EditPlan<ValidationContext>
    let prepareForUpdate: UpdateStep?
    let checkCreate: CreateCheck?
    let checkUpdate: UpdateCheck?
    let metadataKeptByStatus: [String]
    let checksStatus: Bool
    let checkStatus: StatusCheck?
    let warnings: Warnings?
    let warnsIf: ConditionPlan
    let statusWarnings: Warnings?

    /// Returns the rules of a kind. Kinds without a declaration share one value, and so do custom kinds.
    public static func of(_ type: MessageType) -> KindRules { table[type] ?? (type.isCustom ? custom : undeclared) }

    static let all: [KindRules] = families.flatMap { $0 }
    private static let undeclared = KindRules(nil, Kind<NoView>())
    private static let custom: KindRules = {
        var kind = Kind<NoView>()
        kind.traits = .updateNamesVersion
        kind.warnings = { new, old in OtherWarnings.finalizers(of: new.tree, old: old?.tree) }
        return KindRules(nil, kind)
    }()
    private static let table = Dictionary(
        uniqueKeysWithValues: all.compactMap { rules in
            rules.type.map { ($0, rules) }
        })

    /// Declares the rules of a kind with its typed view.
    convenience init<View: MessageView>(_ view: View.Type, _ declare: (inout Kind<View>) -> Void) {
        var kind = Kind<View>()
        declare(&kind)
        self.init(View.messageType, kind)
    }

    private init<View: MessageView>(_ type: MessageType?, _ kind: Kind<View>) {
        self.type = type
        traits = kind.traits
        names = kind.names
        generation = kind.generation
        defaults = kind.defaults
        checks = kind.checks
        immutableFields =
            type.map { type in
                kind.immutableFields.map { ImmutableField($0, of: type) }
            } ?? []
        checksWholeUpdate = kind.checksWholeUpdate
        preparation = EditPlan(kind.editsForCreate, of: View.messageType)
        prepareForUpdate = kind.erasedPrepareForUpdate
        checkCreate = kind.erasedCheckCreate
        checkUpdate = kind.erasedCheckUpdate
        metadataKeptByStatus = kind.metadataKeptByStatus
        checksStatus = kind.checksStatus
        checkStatus = kind.erasedCheckStatus
        warnings = kind.erasedWarnings
        warnsIf = ConditionPlan(kind.warnsIf, of: View.messageType)
        statusWarnings = kind.erasedStatusWarnings
    }
}

extension MessageType {
    /// How the registry treats objects of the kind differently from others.
    public var traits: KindRules.Traits { KindRules.of(self).traits }
}

/// The view of kinds without a declaration, which have no typed rules.
private struct NoView: MessageView {
    static let messageType = MetaV1.ObjectMeta.messageType
    var tree: Message
    init(unchecked tree: Message) { self.tree = tree }
}
