internal import Kubernetes
internal import Wire

/// Which requests share the server, and how.
enum FlowControlRules {
    static let kinds = [
        KindRules(FlowcontrolV1.FlowSchema.self) { schema in
            schema.generation = .changes()
            schema.defaults = [defaults(FlowcontrolV1.FlowSchemaSpec.self, ["matchingPrecedence": 1000])]
            schema.checks =
                FlowSubjectChecks.tables + [
                    checks(
                        FlowcontrolV1.FlowSchema.self, .rule(precedence), .each("spec"),
                        .rule(FixedFlowControl.checkSchema)),
                    checks(FlowcontrolV1.FlowSchemaSpec.self, .rule(checkSpec), .each("rules")),
                    checks(FlowcontrolV1.FlowSchemaStatus.self, .elements("conditions", uniqueBy: "type")),
                    checks(FlowcontrolV1.FlowSchemaCondition.self, .required("type")),
                ]
            schema.metadataKeptByStatus = MetaV1.ObjectMeta.writtenFields
            schema.checksStatus = true
        },
        KindRules(FlowcontrolV1.PriorityLevelConfiguration.self) { level in
            level.generation = .changes()
            level.defaults = [
                defaults(
                    FlowcontrolV1.ExemptPriorityLevelConfiguration.self,
                    [
                        "nominalConcurrencyShares": 0, "lendablePercent": 0,
                    ]),
                defaults(
                    FlowcontrolV1.LimitedPriorityLevelConfiguration.self,
                    [
                        "nominalConcurrencyShares": 30, "lendablePercent": 0,
                    ]),
                defaults(
                    FlowcontrolV1.QueuingConfiguration.self,
                    [
                        "handSize": 8, "queues": 64, "queueLengthLimit": 50,
                    ]),
            ]
            level.checks = [
                checks(
                    FlowcontrolV1.PriorityLevelConfiguration.self, .rule(exemptName), .each("spec"),
                    .rule(FixedFlowControl.checkLevel)),
                checks(FlowcontrolV1.PriorityLevelConfigurationSpec.self, .rule(checkLevel)),
                checks(
                    FlowcontrolV1.ExemptPriorityLevelConfiguration.self,
                    .rule {
                        (level: FlowcontrolV1.ExemptPriorityLevelConfiguration, errors) in
                        shares(level.nominalConcurrencyShares, lent: level.lendablePercent, &errors)
                    }),
                checks(FlowcontrolV1.LimitedPriorityLevelConfiguration.self, .rule(limited)),
                checks(FlowcontrolV1.LimitResponse.self, .rule(response)),
                checks(FlowcontrolV1.QueuingConfiguration.self, .rule(queuing)),
                checks(
                    FlowcontrolV1.PriorityLevelConfigurationStatus.self,
                    .elements("conditions", uniqueBy: "type")),
                checks(FlowcontrolV1.PriorityLevelConfigurationCondition.self, .required("type")),
            ]
            level.metadataKeptByStatus = MetaV1.ObjectMeta.writtenFields
            level.checksStatus = true
        },
    ]

    // MARK: Flow schemas

    private static let precedenceMax = 10_000

    @Sendable private static func precedence(
        _ schema: FlowcontrolV1.FlowSchema, _ errors: inout ErrorCollector
    ) {
        let value = schema.spec.matchingPrecedence
        let field = "spec.matchingPrecedence"
        if value <= 0 { errors.invalid(field, value, "must be a positive value") }
        if value > precedenceMax { errors.invalid(field, value, "must not be greater than \(precedenceMax)") }
        if value == 1, schema.metadata.name != "exempt" {
            errors.invalid(field, value, "only the schema named 'exempt' may have matchingPrecedence 1")
        }
    }

    @Sendable private static func checkSpec(
        _ spec: FlowcontrolV1.FlowSchemaSpec, _ errors: inout ErrorCollector
    ) {
        if let method = spec.distinguisherMethod {
            let supported = ["ByNamespace", "ByUser"]
            if !supported.contains(method.type) {
                errors.notSupported("distinguisherMethod.type", InternalValue(method), supported)
            }
        }
        let level = spec.priorityLevelConfiguration.name
        if level.isEmpty {
            errors.required("priorityLevelConfiguration.name", "must reference a priority level")
        } else {
            errors.invalid("priorityLevelConfiguration.name", level, Syntax.dnsSubdomain(level))
        }
    }

    // MARK: Priority levels

    @Sendable private static func exemptName(
        _ level: FlowcontrolV1.PriorityLevelConfiguration, _ errors: inout ErrorCollector
    ) {
        if (level.metadata.name == "exempt") != (level.spec.type == "Exempt") {
            errors.invalid("spec.type", level.spec.type, "must be 'Exempt' if and only if `name` is 'exempt'")
        }
    }

    @Sendable private static func checkLevel(
        _ spec: FlowcontrolV1.PriorityLevelConfigurationSpec, _ errors: inout ErrorCollector
    ) {
        switch spec.type {
        case "Exempt":
            if spec.limited != nil { errors.forbidden("limited", "must be nil if the type is not Limited") }
            if let exempt = spec.exempt { errors.at("exempt") { ObjectRules.check(exempt.tree, &$0) } }
        case "Limited":
            if spec.exempt != nil { errors.forbidden("exempt", "must be nil if the type is Limited") }
            if let limited = spec.limited {
                errors.at("limited") { ObjectRules.check(limited.tree, &$0) }
            } else {
                errors.required("limited", "must not be empty when type is Limited")
            }
        default: errors.notSupported("type", spec.type, ["Exempt", "Limited"])
        }
    }

    private static func shares(_ shares: Int?, lent: Int?, _ errors: inout ErrorCollector) {
        if let shares, shares < 0 {
            errors.invalid("nominalConcurrencyShares", shares, "must be a non-negative integer")
        }
        if let lent, !(0...100).contains(lent) {
            errors.invalid("lendablePercent", lent, "must be between 0 and 100, inclusive")
        }
    }

    @Sendable private static func limited(
        _ level: FlowcontrolV1.LimitedPriorityLevelConfiguration, _ errors: inout ErrorCollector
    ) {
        shares(level.nominalConcurrencyShares, lent: nil, &errors)
        errors.at("limitResponse") { ObjectRules.check(level.limitResponse.tree, &$0) }
        shares(nil, lent: level.lendablePercent, &errors)
        if let percent = level.borrowingLimitPercent, percent < 0 {
            errors.invalid("borrowingLimitPercent", percent, "if specified, must be a non-negative integer")
        }
    }

    @Sendable private static func response(
        _ response: FlowcontrolV1.LimitResponse, _ errors: inout ErrorCollector
    ) {
        switch response.type {
        case "Reject":
            if response.queuing != nil {
                errors.forbidden("queuing", "must be nil if limited.limitResponse.type is not Limited")
            }
        case "Queue":
            if let queuing = response.queuing {
                errors.at("queuing") { ObjectRules.check(queuing.tree, &$0) }
            } else {
                errors.required("queuing", "must not be empty if limited.limitResponse.type is Limited")
            }
        default: errors.notSupported("type", response.type, ["Queue", "Reject"])
        }
    }

    private static let queuesMax = 10_000_000
    /// Bits of a hash that choose the queues of a flow.
    private static let hashBitsMax = 60

    @Sendable private static func queuing(
        _ queuing: FlowcontrolV1.QueuingConfiguration, _ errors: inout ErrorCollector
    ) {
        let (queues, hand) = (queuing.queues, queuing.handSize)
        if queuing.queueLengthLimit <= 0 {
            errors.invalid("queueLengthLimit", queuing.queueLengthLimit, "must be positive")
        }
        if queues <= 0 {
            errors.invalid("queues", queues, "must be positive")
        } else if queues > queuesMax {
            errors.invalid("queues", queues, "must not be greater than \(queuesMax)")
        }
        if hand <= 0 {
            errors.invalid("handSize", hand, "must be positive")
        } else if hand > queues {
            errors.invalid("handSize", hand, "should not be greater than queues (\(queues))")
        } else if !canChoose(hand, of: queues) {
            errors.invalid(
                "handSize", hand,
                "required entropy bits of deckSize \(queues) and handSize "
                    + "\(hand) should not be greater than \(hashBitsMax)")
        }
    }

    /// Whether a hash has enough bits to choose so many queues one after another.
    private static func canChoose(_ count: Int, of queues: Int) -> Bool {
        var combinations = 1
        for _ in 0..<min(count, hashBitsMax + 1) {
            let (product, isTooLarge) = combinations.multipliedReportingOverflow(by: queues)
            if isTooLarge || product > 1 << hashBitsMax { return false }
            combinations = product
        }
        return true
    }
}
