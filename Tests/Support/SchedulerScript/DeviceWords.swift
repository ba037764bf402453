import SchedulerEngine

// Lines of scripts about devices:
//
//     slice NAME [driver=NAME pool=NAME generation=2 slices=2] on=NODE|*|TERM|device
//         [device=NAME,KEY:VALUE,... counters=SET,NAME:AMOUNT,...]
//     class NAME [selects=TEST resource=NAME]
//     claim NAMESPACE/NAME [request=NAME/CHOICE|CHOICE same=KEY distinct=KEY deleting for=UID users=UID,UID]
//
// The keys of a device are attributes, whose values are texts, or: `on:NODE`, `has:NAME:AMOUNT` for its capacity,
// `takes:SET:NAME:AMOUNT` for counters, `taint:KEY:EFFECT`, `shared`, `binds:CONDITION`.
//
// A CHOICE is `[NAME:]CLASS[*COUNT][?TEST][+OPTION]`. A COUNT can be `all`, a TEST is `KEY:VALUE`, and an OPTION is `admin`,
// `tolerates:KEY` or `needs:NAME:AMOUNT`.

/// Compares an attribute: `model:a100`. Fails for devices without it.
struct AttributeTests: DeviceSelecting {
    func selects(
        _ device: DeviceDescription, of driver: String, by expression: String, steps: inout Int
    ) throws(DeviceSelectorError) -> Bool {
        let parts = expression.split(separator: ":").map(String.init)
        guard parts.count == 2, let value = device.attributes[parts[0]] else {
            throw DeviceSelectorError("no such key: \(parts[0])")
        }
        return value == .string(parts[1])
    }
}

extension Words {
    private func pairs(_ text: String) -> [[String]] {
        text.split(separator: ",").map { $0.split(separator: ":").map(String.init) }
    }

    private static func amount(_ text: String) throws -> DeviceAmount { DeviceAmount(try Self.amount(text, 1)) }

    func slice() throws -> ResourceSliceDescription {
        let nodes: DeviceNodes =
            switch all("on").last {
            case "*": .all
            case "device": .ofDevice
            case let text? where text.contains(":"): .matching([try Self.term(text[...])])
            case let text?: .named(text)
            case nil: .unknown
            }
        return ResourceSliceDescription(
            driver: all("driver").last ?? "gpu.example", pool: all("pool").last ?? name,
            generation: try amount("generation") ?? 1, poolSlices: try amount("slices") ?? 1, nodes: nodes,
            devices: try all("device").map(device),
            counterSets: try all("counters").map { text in
                let parts = pairs(text)
                var counters: [String: DeviceAmount] = [:]
                for counter in parts.dropFirst() { counters[counter[0]] = try Self.amount(counter[1]) }
                return DeviceCounterSet(parts[0][0], counters)
            })
    }

    private func device(_ text: String) throws -> DeviceDescription {
        let parts = pairs(text)
        var device = DeviceDescription(name: parts[0][0])
        for part in parts.dropFirst() {
            switch part[0] {
            case "on": device.nodes = part[1] == "*" ? .all : .named(part[1])
            case "has": device.capacity[part[1]] = DeviceCapacity(try Self.amount(part[2]))
            case "takes": device.consumption.append(DeviceCounterSet(part[1], [part[2]: try Self.amount(part[3])]))
            case "taint": device.taints.append(DeviceTaint(part[1], "", part[2]))
            case "shared": device.isShareable = true
            case "binds": device.bindingConditions.append(part[1])
            default: device.attributes[part[0]] = .string(part[1])
            }
        }
        return device
    }

    func deviceClass() throws -> DeviceClassDescription {
        DeviceClassDescription(selectors: all("selects"), extendedResource: all("resource").last)
    }

    func deviceClaim() throws -> DeviceClaimDescription {
        let constraints =
            all("same").map { DeviceConstraint(.same, $0) } + all("distinct").map { DeviceConstraint(.distinct, $0) }
        var claim = DeviceClaimDescription(
            uid: all("uid").last ?? "uid-\(name)", owner: all("for").last,
            spec: DeviceClaimSpec(
                requests: try all("request").map { text in
                    let parts = text.split(separator: "/", maxSplits: 1).map(String.init)
                    return DeviceRequest(parts[0], try parts[1].split(separator: "|").map(Self.choice))
                }, constraints: constraints))
        claim.isBeingDeleted = says("deleting")
        claim.users = Set(list("users"))
        return claim
    }

    private static func choice(_ text: Substring) throws -> DeviceRequest.Choice {
        let options = text.split(separator: "+").map(String.init)
        let tests = options[0].split(separator: "?").map(String.init)
        let counts = tests[0].split(separator: "*").map(String.init)
        let names = counts[0].split(separator: ":").map(String.init)
        var choice = DeviceRequest.Choice(
            name: names.count > 1 ? names[0] : "", deviceClass: names[names.count - 1],
            selectors: Array(tests.dropFirst()))
        if counts.count > 1 { choice.count = counts[1] == "all" ? nil : try required(Int(counts[1])) }
        for option in options.dropFirst() {
            let parts = option.split(separator: ":").map(String.init)
            switch parts[0] {
            case "admin": choice.isAdmin = true
            case "tolerates": choice.tolerations.append(DeviceToleration(key: parts[1], operator: "Exists"))
            default: choice.capacity[parts[1]] = try amount(parts[2])
            }
        }
        return choice
    }

    func podDeviceClaims() -> PodDeviceClaims? {
        PodDeviceClaims(
            list("devices").map { .init(label: $0, name: $0) }
                + list("own-devices").map { .init(label: $0, name: $0, template: "template") })
    }
}
