internal import Kubernetes
internal import Wire

/// Checks of the parts of a device that several pods can share: its capacity, and counters.
enum DeviceCapacityChecks {
    private static let (countersMax, valuesMax) = (32, 10)

    /// Counters by name. Any quantity is valid.
    static func counters(_ counters: [String: ResourceV1.Counter], _ errors: inout ErrorCollector) {
        if counters.isEmpty { return errors.required("counters") }
        if counters.count > countersMax {
            return errors.tooMany("counters", count: counters.count, countMax: countersMax)
        }
        for name in counters.keys.sorted(by: { $0.precedes($1) }) {
            errors.invalid("counters", name, Syntax.dnsLabel(name))
        }
    }

    /// Which amounts of a capacity can be requested.
    static func policy(
        _ policy: ResourceV1.CapacityRequestPolicy, of capacity: Quantity, _ errors: inout ErrorCollector
    ) {
        let (values, range) = (policy.validValues, policy.validRange)
        if !values.isEmpty, range != nil {
            return errors.forbidden(
                nil,
                #"exactly one policy can be specified, cannot specify "validValues" and "validRange" at the same time"#)
        }
        guard !values.isEmpty || range != nil else { return }
        guard let standard = policy.default else {
            return errors.required("default", "required when \(range == nil ? "validValues" : "validRange") is defined")
        }
        if let range {
            errors.at("validRange") { self.range(range, standard, capacity, &$0) }
        } else {
            self.values(values, standard, capacity, &errors)
        }
    }

    private static func values(
        _ values: [Quantity], _ standard: Quantity, _ capacity: Quantity, _ errors: inout ErrorCollector
    ) {
        errors.at("validValues") { errors in
            for index in values.indices.dropFirst() where values[index - 1].compare(values[index]) > 0 {
                errors.at(index) { $0.invalid(nil, values[index].text, "values must be sorted in ascending order") }
            }
        }
        errors.limited("validValues", values, countMax: valuesMax, uniqueBy: { "\($0.units)" }) { errors, value in
            guard value.compare(capacity) > 0 else { return }
            errors.invalid(nil, value.text, "option is larger than capacity value: \(capacity.text)")
        }
        // A list that is too long is not searched.
        guard values.count > valuesMax || !values.contains(where: { $0.compare(standard) == 0 }) else { return }
        errors.invalid("validValues", standard.text, "default value is not valid according to the requestPolicy")
    }

    private static func range(
        _ range: ResourceV1.CapacityRequestPolicyRange, _ standard: Quantity, _ capacity: Quantity,
        _ errors: inout ErrorCollector
    ) {
        guard let least = range.min else {
            return errors.required("min", "required when validRange is defined")
        }
        if least.compare(capacity) > 0 {
            errors.invalid("min", least.text, "min is larger than capacity value: \(capacity.text)")
        }
        if standard.compare(least) < 0 {
            errors.invalid("min", standard.text, "default is less than min: \(least.text)")
        }
        if let most = range.max {
            if least.compare(most) > 0 {
                errors.invalid("max", least.text, "min is larger than max: \(most.text)")
            }
            if most.compare(capacity) > 0 {
                errors.invalid("max", most.text, "max is larger than capacity value: \(capacity.text)")
            }
            if standard.compare(most) > 0 {
                errors.invalid("max", standard.text, "default is more than max: \(most.text)")
            }
        }
        guard let step = range.step else { return }
        let second = least + step
        if second.compare(capacity) > 0 {
            errors.invalid("step", step.text, "one step \(second.text) is larger than capacity value: \(capacity.text)")
        }
        for value in [standard, range.max].compactMap({ $0 }) where !isStep(value, from: least, by: step) {
            errors.invalid(
                "step", value.text, "value is not a multiple of a given step (\(step.text)) from (\(least.text))")
        }
    }

    private static func isStep(_ value: Quantity, from least: Quantity, by step: Quantity) -> Bool {
        let distance = Int128(value.units) - Int128(least.units)
        return step.units == 0 ? distance == 0 : distance % Int128(step.units) == 0
    }
}

extension Syntax {
    /// Whether a text is a version as semver.org defines it: `1.2.3-rc.1+build.7`.
    static func isSemanticVersion(_ text: String) -> Bool {
        func isIdentifier(_ part: Substring, isBuild: Bool) -> Bool {
            let isNumber = part.utf8.allSatisfy(isDigit)
            return !part.isEmpty && part.utf8.allSatisfy { isAlphanumeric($0) || $0 == UInt8(ascii: "-") }
                && (isBuild || !isNumber || part == "0" || part.first != "0")
        }
        func areIdentifiers(_ text: Substring, isBuild: Bool) -> Bool {
            text.split(separator: ".", omittingEmptySubsequences: false).allSatisfy {
                isIdentifier($0, isBuild: isBuild)
            }
        }
        let halves = text.split(separator: "+", maxSplits: 1, omittingEmptySubsequences: false)
        if halves.count == 2, !areIdentifiers(halves[1], isBuild: true) { return false }
        let parts = halves[0].split(separator: "-", maxSplits: 1, omittingEmptySubsequences: false)
        if parts.count == 2, !areIdentifiers(parts[1], isBuild: false) { return false }
        let numbers = parts[0].split(separator: ".", omittingEmptySubsequences: false)
        return numbers.count == 3 && parts[0].utf8.allSatisfy { isDigit($0) || $0 == UInt8(ascii: ".") }
            && areIdentifiers(parts[0], isBuild: false)
    }
}
