internal import Kubernetes
internal import Wire

/// Events, which two groups have.
enum EventRules {
    static let kinds = [
        KindRules(CoreV1.Event.self) { event in
            event.traits = [.createdByUpdate, .hasNoDependents]
            event.names = Syntax.pathSegment
            event.checks = [checks(CoreV1.Event.self, .rule(checkCore))]
        },
        KindRules(EventsV1.Event.self) { event in
            event.traits = .createdByUpdate
            event.checks = [checks(EventsV1.Event.self, .rule(checkNew))]
            event.checkCreate = checkCreate
            event.immutableFields = [
                "eventTime", "regarding", "related", "note", "reason", "type", "action",
                "reportingController", "reportingInstance", "deprecatedSource", "deprecatedFirstTimestamp",
                "deprecatedLastTimestamp", "deprecatedCount",
            ]
        },
    ]

    /// What an event says, whatever the group calls its fields.
    private struct Facts {
        let namespace: String
        let subject: String
        let hasTime: Bool
        let controllerField: String
        let controller: String
        let texts: [(field: String, text: String, bytesMax: Int)]
        let note: String
    }

    @Sendable private static func checkCore(_ event: CoreV1.Event, _ errors: inout ErrorCollector) {
        common(
            Facts(
                namespace: event.metadata.namespace, subject: event.involvedObject.namespace,
                hasTime: event.eventTime != nil, controllerField: "reportingComponent",
                controller: event.reportingComponent,
                texts: [
                    ("reportingInstance", event.reportingInstance, 128), ("action", event.action, 128),
                    ("reason", event.reason, 128),
                ],
                note: event.message), &errors)
    }

    @Sendable private static func checkNew(_ event: EventsV1.Event, _ errors: inout ErrorCollector) {
        common(
            Facts(
                namespace: event.metadata.namespace, subject: event.regarding.namespace,
                hasTime: event.eventTime != nil, controllerField: "reportingController",
                controller: event.reportingController,
                texts: [
                    ("reportingInstance", event.reportingInstance, 128), ("action", event.action, 128),
                    ("reason", event.reason, 128),
                ],
                note: event.note), &errors)
        if let series = event.series {
            if series.count < 2 { errors.invalid("series.count", "", "should be at least 2") }
            if series.lastObservedTime == nil { errors.required("series.lastObservedTime") }
        }
    }

    /// Fields of the older group that the newer one keeps for reading only.
    @Sendable private static func checkCreate(_ event: EventsV1.Event, _ errors: inout ErrorCollector) {
        if event.eventTime == nil { errors.required("eventTime") }
        if !["Normal", "Warning"].contains(event.type) {
            errors.invalid("type", "", "has invalid value: \(event.type)")
        }
        for (field, isGiven) in [
            ("firstTimestamp", event.deprecatedFirstTimestamp != nil),
            ("lastTimestamp", event.deprecatedLastTimestamp != nil), ("count", event.deprecatedCount != 0),
            ("source", !event.deprecatedSource.tree.isEmpty),
        ] where isGiven { errors.invalid(field, "", "needs to be unset") }
    }

    private static let noteBytesMax = 1024

    private static func common(_ event: Facts, _ errors: inout ErrorCollector) {
        let others = event.hasTime ? ["default", "kube-system"] : ["", "default"]
        let isFine =
            event.subject.isEmpty
            ? others.contains(event.namespace) : event.hasTime || event.subject == event.namespace
        if !isFine {
            errors.invalid("involvedObject.namespace", event.subject, "does not match event.namespace")
        }
        guard event.hasTime else { return }
        if event.controller.isEmpty { errors.required(event.controllerField) }
        errors.invalid(event.controllerField, event.controller, Syntax.qualifiedName(event.controller))
        for (field, text, bytesMax) in event.texts {
            if text.isEmpty { errors.required(field) }
            if text.wireCount > bytesMax {
                errors.invalid(field, "", "can have at most \(bytesMax) characters")
            }
        }
        if event.note.wireCount > noteBytesMax {
            errors.invalid("message", "", "can have at most \(noteBytesMax) characters")
        }
    }
}
