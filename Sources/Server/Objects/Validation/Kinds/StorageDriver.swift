internal import Kubernetes
internal import Wire

/// What storage drivers say of themselves, of nodes and of their capacity.
enum StorageDriverRules {
    static let kinds = [
        KindRules(StorageV1.CSIDriver.self) { driver in
            driver.traits = [.updateNamesVersion, .deletionReturnsObject]
            driver.generation = .changesAfterCreation
            driver.defaults = [
                defaults(
                    StorageV1.CSIDriverSpec.self,
                    [
                        "attachRequired": true, "podInfoOnMount": false, "storageCapacity": false,
                        "fsGroupPolicy": "ReadWriteOnceWithFSType", "requiresRepublish": false,
                        "seLinuxMount": false,
                    ]
                ) { spec in
                    if spec.volumeLifecycleModes.isEmpty { spec.volumeLifecycleModes = ["Persistent"] }
                }
            ]
            driver.checks = [
                checks(StorageV1.CSIDriver.self, .each("spec")),
                checks(
                    StorageV1.CSIDriverSpec.self,
                    .oneOf("fsGroupPolicy", "File", "None", "ReadWriteOnceWithFSType"), .rule(driverSpec)),
            ]
            driver.checkUpdate = { new, old, _, errors in
                if new.spec.attachRequired != old.spec.attachRequired {
                    errors.invalid("spec.attachedRequired", JSONValue(new.spec.attachRequired), "field is immutable")
                }
                if new.spec.volumeLifecycleModes != old.spec.volumeLifecycleModes {
                    errors.invalid(
                        "spec.volumeLifecycleModes", JSONValue(new.spec.volumeLifecycleModes.value),
                        "field is immutable")
                }
            }
            driver.warnings = StorageWarnings.driver
        },
        KindRules(StorageV1.CSINode.self) { node in
            node.traits = [.updateNamesVersion, .deletionReturnsObject]
            node.checks = [checks(StorageV1.CSINode.self, .rule(drivers))]
            node.checkUpdate = checkDrivers
        },
        KindRules(StorageV1.CSIStorageCapacity.self) { capacity in
            capacity.traits = .updateNamesVersion
            capacity.checks = [
                checks(
                    StorageV1.CSIStorageCapacity.self, .each("nodeTopology"),
                    .rule { (capacity: StorageV1.CSIStorageCapacity, errors) in
                        let name = capacity.storageClassName
                        errors.invalid("storageClassName", name, Syntax.dnsSubdomain(name))
                        if let amount = capacity.capacity, amount.sign < 0 {
                            errors.invalid("capacity", amount.text, "must be greater than or equal to 0")
                        }
                    })
            ]
            capacity.immutableFields = ["nodeTopology", "storageClassName"]
            capacity.warnings = { new, _ in NodeLabelWarnings.storageCapacity(new) }
        },
    ]

    // MARK: Drivers

    @Sendable private static func driverSpec(_ spec: StorageV1.CSIDriverSpec, _ errors: inout ErrorCollector) {
        var audiences: TextSet = []
        errors.each("tokenRequests", of: spec.tokenRequests) { errors, request in
            if !audiences.insert(request.audience).inserted {
                return errors.duplicate("audience", request.audience)
            }
            guard let seconds = request.expirationSeconds else { return }
            if seconds < 600 {
                errors.invalid("expirationSeconds", seconds, "may not specify a duration less than 10 minutes")
            } else if seconds > 1 << 32 {
                errors.invalid(
                    "expirationSeconds", seconds,
                    "may not specify a duration larger than 2^32 seconds")
            }
        }
        for mode in spec.volumeLifecycleModes {
            errors.oneOf(["Persistent", "Ephemeral"], "volumeLifecycleModes", mode)
        }
        if let seconds = spec.nodeAllocatableUpdatePeriodSeconds, seconds < 10 {
            errors.invalid(
                "nodeAllocatableUpdatePeriodSeconds", seconds,
                "must be greater than or equal to 10 seconds")
        }
        if let inSecrets = spec.serviceAccountTokenInSecrets, spec.tokenRequests.isEmpty {
            errors.invalid(
                "serviceAccountTokenInSecrets", inSecrets,
                "serviceAccountTokenInSecrets is set but no tokenRequests are specified")
        }
    }

    // MARK: Drivers of a node

    private static let nodeNameBytesMax = 256

    @Sendable private static func drivers(_ node: StorageV1.CSINode, _ errors: inout ErrorCollector) {
        var names: Set<String> = []
        errors.each("spec.drivers", of: node.spec.drivers) { errors, driver in
            errors.driver("name", driver.name)
            if driver.nodeID.isEmpty { errors.required("nodeID") }
            if driver.nodeID.utf8.count > nodeNameBytesMax {
                errors.invalid("nodeID", driver.nodeID, "must be \(nodeNameBytesMax) characters or less")
            }
            errors.atLeast(0, "allocatable.count", driver.allocatable?.count)
            if !names.insert(driver.name).inserted { errors.duplicate("name", driver.name) }
            var keys: Set<String> = []
            for key in driver.topologyKeys {
                if key.isEmpty { errors.required() }
                if !keys.insert(key).inserted { errors.duplicate(nil, key) }
                errors.invalid(nil, key, Syntax.qualifiedName(key))
            }
        }
    }

    /// Of a driver that stays, only the number of volumes may change.
    @Sendable private static func checkDrivers(
        _ new: StorageV1.CSINode, _ old: StorageV1.CSINode, _ subresource: String?, _ errors: inout ErrorCollector
    ) {
        let drivers = new.spec.drivers.indexed(by: \.name)
        for before in old.spec.drivers {
            guard var driver = drivers[before.name] else { continue }
            driver.allocatable = before.allocatable
            if driver != before {
                errors.invalid("spec.drivers", InternalValue(driver), "field is immutable")
            }
        }
    }
}
