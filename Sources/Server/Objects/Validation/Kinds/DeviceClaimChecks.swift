internal import CEL
internal import Kubernetes
internal import Wire

/// Checks of what a claim asks of devices.
enum DeviceClaimChecks {
    static let tables: [TypeChecks] = [
        checks(ResourceV1.DeviceClaim.self, .rule(claim)),
        checks(ResourceV1.DeviceToleration.self, .rule(toleration)),
    ]

    private static let (requestsMax, selectorsMax, alternativesMax) = (32, 32, 8)
    private static let (expressionBytesMax, parametersBytesMax) = (10 * 1024, 10 * 1024)

    @Sendable private static func claim(_ claim: ResourceV1.DeviceClaim, _ errors: inout ErrorCollector) {
        let names = requestNames(of: claim)
        errors.limited("requests", claim.requests, countMax: requestsMax, uniqueBy: \.name) { request($1, &$0) }
        errors.limited("constraints", claim.constraints, countMax: requestsMax) { errors, constraint in
            references(constraint.requests, names, &errors)
            if let attribute = constraint.matchAttribute {
                errors.deviceIdentifier("matchAttribute", attribute, needsDomain: true)
            } else if let attribute = constraint.distinctAttribute {
                errors.deviceIdentifier("distinctAttribute", attribute, needsDomain: true)
            } else {
                errors.required(
                    nil,
                    #"exactly one of "matchAttribute" or "distinctAttribute" is required, "#
                        + "but multiple fields are set")
            }
        }
        errors.limited("config", claim.config, countMax: requestsMax) { errors, config in
            references(config.requests, names, &errors)
            configuration(config.deviceConfiguration, &errors)
        }
    }

    // MARK: Requests

    private static func request(_ request: ResourceV1.DeviceRequest, _ errors: inout ErrorCollector) {
        errors.invalid("name", request.name, Syntax.dnsLabel(request.name))
        switch (request.exactly, request.firstAvailable.isEmpty) {
        case (nil, true): errors.required(nil, "exactly one of `exactly` or `firstAvailable` is required")
        case (.some, false):
            errors.invalid(
                nil, Verbatim(rendered: "null"),
                "exactly one of `exactly` or `firstAvailable` is required, but multiple fields are set")
        case (let exactly?, true): errors.at("exactly") { devices(exactly.tree, &$0) }
        case (nil, false):
            let alternatives = request.firstAvailable
            errors.limited("firstAvailable", alternatives, countMax: alternativesMax, uniqueBy: \.name) {
                $0.invalid("name", $1.name, Syntax.dnsLabel($1.name))
                devices($1.tree, &$0)
            }
        }
    }

    /// What both forms of a request have.
    private static func devices(_ request: Message, _ errors: inout ErrorCollector) {
        // The fields that this reads have the same names in both types, though not the same numbers.
        func text(_ name: String) -> String {
            request[name]?.asString ?? ""
        }
        let name = text("deviceClassName")
        if name.isEmpty {
            errors.required("deviceClassName")
        } else {
            errors.invalid("deviceClassName", name, Syntax.dnsSubdomain(name))
        }
        let selectors: [ResourceV1.DeviceSelector] = views(request["selectors"])
        errors.limited("selectors", selectors, countMax: selectorsMax) { selector($1, &$0) }
        var count = 0
        if case .int(let number)? = request["count"] { count = Int(number) }
        switch text("allocationMode") {
        case "All":
            if count != 0 {
                errors.invalid("count", count, "must not be specified when allocationMode is 'All'")
            }
        case "ExactCount":
            if count <= 0 { errors.invalid("count", count, "must be greater than zero") }
        case let mode: errors.notSupported("allocationMode", mode, ["All", "ExactCount"])
        }
        let tolerations: [ResourceV1.DeviceToleration] = views(request["tolerations"])
        errors.each("tolerations", of: tolerations) { toleration($1, &$0) }
    }

    private static func views<View: MessageView>(_ value: Value?) -> [View] {
        guard case .list(let elements)? = value else { return [] }
        return elements.compactMap { element in
            guard case .message(let message) = element else { return nil }
            return View(message)
        }
    }

    static func selector(_ selector: ResourceV1.DeviceSelector, _ errors: inout ErrorCollector) {
        guard let expression = selector.cel?.expression else { return errors.required("cel") }
        if expression.utf8.count > expressionBytesMax {
            errors.tooLong("cel.expression", bytesMax: expressionBytesMax)
        } else {
            do throws(DeviceExpression.Problem) {
                let compiled = try DeviceExpression(expression)
                if let why = compiled.errorInNewRule { return errors.invalid("cel.expression", expression, why) }
                guard compiled.isTooComplex else { return }
                errors.forbidden("cel.expression", "too complex, exceeds cost limit")
            } catch { errors.invalid("cel.expression", expression, error.description) }
        }
    }

    private static let operators = ["Equal", "Exists"]

    @Sendable private static func toleration(
        _ toleration: ResourceV1.DeviceToleration, _ errors: inout ErrorCollector
    ) {
        if !toleration.key.isEmpty {
            errors.invalid("key", toleration.key, Syntax.qualifiedName(toleration.key))
        }
        switch toleration.operator {
        case "Exists":
            if !toleration.value.isEmpty {
                errors.invalid("value", toleration.value, "must be empty for operator `Exists`")
            }
        case "Equal": errors.invalid("value", toleration.value, Syntax.labelValue(toleration.value))
        case "": errors.required("operator")
        default: errors.notSupported("operator", toleration.operator, operators)
        }
        if !toleration.effect.isEmpty { errors.oneOf(effects, "effect", toleration.effect) }
    }

    static let effects = ["NoExecute", "NoSchedule", "None"]

    // MARK: Settings for drivers

    static func configuration(_ configuration: ResourceV1.DeviceConfiguration, _ errors: inout ErrorCollector) {
        guard let opaque = configuration.opaque else { return errors.required("opaque") }
        errors.at("opaque") { errors in
            errors.driver("driver", opaque.driver)
            errors.jsonObject("parameters", opaque.parameters, bytesMax: parametersBytesMax)
        }
    }

    // MARK: References to requests

    /// The names of requests, and behind a slash those of their alternatives.
    static func requestNames(of claim: ResourceV1.DeviceClaim) -> Set<String> {
        var names: Set<String> = []
        for request in claim.requests {
            names.insert(request.name)
            for alternative in request.firstAvailable where Budget.spend(bytes: request.name.utf8.count) {
                names.insert("\(request.name)/\(alternative.name)")
            }
        }
        return names
    }

    private static func references(
        _ references: [String], _ names: Set<String>, _ errors: inout ErrorCollector
    ) {
        errors.limited("requests", references, countMax: requestsMax, uniqueBy: \.self) {
            reference(nil, $1, names, &$0)
        }
    }

    static func reference(
        _ field: String?, _ name: String, _ names: Set<String>, _ errors: inout ErrorCollector
    ) {
        for part in name.split(separator: "/", omittingEmptySubsequences: false) {
            errors.invalid(field, String(part), Syntax.dnsLabel(String(part)))
        }
        if !names.contains(name) {
            errors.invalid(
                field, name,
                "must be the name of a request in the claim or the name of a request "
                    + "and a subrequest separated by '/'")
        }
    }
}

extension ErrorCollector {
    /// A JSON object of any content.
    mutating func jsonObject(_ field: String, _ json: RawJSON?, bytesMax: Int) {
        let bytes = json?.bytes ?? []
        if bytes.isEmpty || bytes.first == UInt8(ascii: "n") {
            required(field)
        } else if bytes.count > bytesMax {
            tooLong(field, bytesMax: bytesMax)
        } else if bytes.first != UInt8(ascii: "{") {
            invalid(field, "<value omitted>", "must be a valid JSON object")
        }
    }
}
