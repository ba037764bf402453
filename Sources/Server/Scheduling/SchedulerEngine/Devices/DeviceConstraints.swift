/// The constraints of a claim, and the values of the devices that were chosen for it so far.
struct ConstrainedDevices {
    private let constraints: [DeviceConstraint]
    /// For each constraint, the values of the chosen devices.
    private var values: [[DeviceAttribute]]

    init(_ constraints: [DeviceConstraint]) {
        self.constraints = constraints
        values = Array(repeating: [], count: constraints.count)
    }

    /// Adds a device if all constraints allow it.
    mutating func add(_ device: PoolDevice, for request: String, _ choice: String) -> Bool {
        for (index, constraint) in constraints.enumerated() where constraint.concerns(request, choice) {
            guard let value = device.attribute(constraint.attribute), value != .unsupported,
                constraint.allows(value, beside: values[index])
            else { return false }
        }
        for (index, constraint) in constraints.enumerated() where constraint.concerns(request, choice) {
            if let value = device.attribute(constraint.attribute) { values[index].append(value) }
        }
        return true
    }

    /// Takes back the last ``add(_:for:_:)``, which had the same arguments.
    mutating func removeLast(for request: String, _ choice: String) {
        for (index, constraint) in constraints.enumerated() where constraint.concerns(request, choice) {
            values[index].removeLast()
        }
    }
}

extension DeviceConstraint {
    fileprivate func allows(_ value: DeviceAttribute, beside others: [DeviceAttribute]) -> Bool {
        switch comparison {
        case .same: others.first.map { $0 == value } ?? true
        case .distinct: !others.contains(value)
        }
    }
}

extension PoolDevice {
    /// The value of an attribute by its name with the domain. The driver's own attributes may lack it.
    fileprivate func attribute(_ name: String) -> DeviceAttribute? {
        if let value = description.attributes[name] { return value }
        guard let slash = name.firstIndex(of: "/"), name[..<slash] == id.driver[...] else { return nil }
        return description.attributes[String(name[name.index(after: slash)...])]
    }
}
