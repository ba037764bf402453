import APIErrors
internal import Kubernetes
internal import Wire

/// Checks of which devices a claim got, and who uses them.
enum DeviceStatusChecks {
    private static let (consumersMax, resultsMax, configMax) = (256, 32, 64)

    @Sendable static func check(
        _ new: ResourceV1.ResourceClaim, _ old: ResourceV1.ResourceClaim, _ errors: inout ErrorCollector
    ) {
        errors.at("status") { errors in
            let (status, before) = (new.status, old.status)
            errors.limited("reservedFor", status.reservedFor, countMax: consumersMax, uniqueBy: \.uid) {
                if $1.resource.isEmpty { $0.required("resource") }
                if $1.name.isEmpty { $0.required("name") }
                if $1.uid.isEmpty { $0.required("uid") }
            }
            devices(status, &errors)
            if !status.reservedFor.isEmpty {
                if status.allocation == nil {
                    errors.forbidden("reservedFor", "may not be specified when `allocated` is not set")
                } else if new.metadata.isBeingDeleted,
                    !Set(status.reservedFor).isSubset(of: before.reservedFor)
                {
                    errors.forbidden(
                        "reservedFor",
                        "new entries may not be added while `deallocationRequested` "
                            + "or `deletionTimestamp` are set")
                }
            }
            guard let allocation = status.allocation else { return }
            guard let known = before.allocation else {
                let names = DeviceClaimChecks.requestNames(of: new.spec.devices)
                return errors.at("allocation") { self.allocation(allocation, names, &$0) }
            }
            if allocation != known { errors.invalid("allocation", InternalValue(allocation), "field is immutable") }
        }
    }

    private static func allocation(
        _ allocation: ResourceV1.AllocationResult, _ names: Set<String>, _ errors: inout ErrorCollector
    ) {
        errors.at("devices") { errors in
            errors.limited("results", allocation.devices.results, countMax: resultsMax) { errors, result in
                DeviceClaimChecks.reference("request", result.request, names, &errors)
                errors.driver("driver", result.driver)
                errors.pool("pool", result.pool)
                errors.invalid("device", result.device, Syntax.dnsLabel(result.device))
                ResourceSliceChecks.binding(result.bindingConditions, result.bindingFailureConditions, &errors)
                shareID(result.shareID, &errors)
            }
            errors.limited("config", allocation.devices.config, countMax: configMax) { errors, config in
                if config.source.isEmpty {
                    errors.required("source")
                } else {
                    errors.oneOf(["FromClaim", "FromClass"], "source", config.source)
                }
                errors.each("requests", of: config.requests) {
                    DeviceClaimChecks.reference(nil, $1, names, &$0)
                }
                DeviceClaimChecks.configuration(config.deviceConfiguration, &errors)
            }
        }
        if let selector = allocation.nodeSelector {
            errors.at("nodeSelector") { ObjectRules.check(selector.tree, &$0) }
        }
    }

    private static func shareID(_ id: String?, _ errors: inout ErrorCollector) {
        guard let id else { return }
        let groups = id.utf8.split(separator: UInt8(ascii: "-"), omittingEmptySubsequences: false)
        if groups.map(\.count) == [8, 4, 4, 4, 12], groups.joined().allSatisfy("0123456789abcdef".utf8.contains) {
            return
        }
        errors.invalid(
            "shareID", id,
            "uid must be in RFC 4122 normalized form, `xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx` with lowercase "
                + "hexadecimal characters")
    }

    /// Removes what drivers said of devices that this update takes from the claim. Who releases a claim need not know
    /// of these reports.
    static func dropReportsOfReleased(
        _ new: inout ResourceV1.ResourceClaimStatus, _ old: ResourceV1.ResourceClaimStatus
    ) {
        let released = allocated(by: old).subtracting(allocated(by: new))
        if released.isEmpty || new.devices.isEmpty { return }
        new.devices.removeAll { released.contains(name($0.driver, $0.pool, $0.device, $0.shareID)) }
    }

    private static func allocated(by status: ResourceV1.ResourceClaimStatus) -> Set<String> {
        Set((status.allocation?.devices.results ?? []).map { name($0.driver, $0.pool, $0.device, $0.shareID) })
    }

    private static func name(_ driver: String, _ pool: String, _ device: String, _ shareID: String?) -> String {
        "\(driver)/\(pool)/\(device)" + (shareID.map { "/\($0)" } ?? "")
    }

    /// What drivers say of devices, which must be among the allocated ones.
    private static func devices(_ status: ResourceV1.ResourceClaimStatus, _ errors: inout ErrorCollector) {
        if status.devices.isEmpty { return }
        let allocated = allocated(by: status)
        var seen: Set<String> = []
        errors.each("devices", of: status.devices) { errors, device in
            errors.driver("driver", device.driver)
            errors.pool("pool", device.pool)
            errors.invalid("device", device.device, Syntax.dnsLabel(device.device))
            let name = Self.name(device.driver, device.pool, device.device, device.shareID)
            shareID(device.shareID, &errors)
            if !seen.insert(name).inserted { errors.duplicate(nil, name) }
            if !allocated.contains(name) {
                errors.invalid(nil, name, "must be an allocated device in the claim")
            }
            errors.limited("conditions", device.conditions, countMax: 8, uniqueBy: \.type) {
                ObjectRules.check($1.tree, &$0)
            }
            if let data = device.data { errors.jsonObject("data", data, bytesMax: 10 * 1024) }
            if let data = device.networkData { errors.at("networkData") { network(data, &$0) } }
        }
    }

    private static let (interfaceNameBytesMax, hardwareAddressBytesMax, addressesMax) = (256, 128, 16)

    private static func network(_ data: ResourceV1.NetworkDeviceData, _ errors: inout ErrorCollector) {
        if data.interfaceName.utf8.count > interfaceNameBytesMax {
            errors.tooLong("interfaceName", bytesMax: interfaceNameBytesMax)
        }
        if data.hardwareAddress.utf8.count > hardwareAddressBytesMax {
            errors.tooLong("hardwareAddress", bytesMax: hardwareAddressBytesMax)
        }
        errors.limited("ips", data.ips, countMax: addressesMax, uniqueBy: \.self) { errors, text in
            guard let block = AddressRange(text, isLenient: true) else {
                return errors.invalid(
                    nil, text, "must be a valid address in CIDR form, (e.g. 10.9.8.7/24 or 2001:db8::1/64)")
            }
            let canonical = "\(block.address)/\(block.prefixLength)"
            if text != canonical { errors.invalid(nil, text, "must be in canonical form (\(canonical.goQuoted))") }
        }
    }
}
