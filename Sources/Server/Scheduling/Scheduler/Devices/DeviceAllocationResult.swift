import Encodings
import Kubernetes
import SchedulerEngine
import Wire

extension ResourceV1.AllocationResult {
    /// What the engine has decided for a claim, with the settings for the drivers.
    ///
    /// - Parameter classes: The classes that the claim names.
    init(
        _ allocation: DeviceAllocation, for claim: ResourceV1.DeviceClaim, _ classes: [String: ResourceV1.DeviceClass],
        now: Timestamp, shareID: () -> String
    ) {
        self.init()
        devices.results = allocation.devices.map { device in
            ResourceV1.DeviceRequestAllocationResult {
                $0.request = device.request
                ($0.driver, $0.pool, $0.device) = (device.id.driver, device.id.pool, device.id.device)
                if device.isAdmin { $0.adminAccess = true }
                $0.tolerations = claim.choice(device.request)?.tolerations ?? []
                ($0.bindingConditions, $0.bindingFailureConditions) = (
                    device.bindingConditions, device.bindingFailureConditions
                )
                if let share = device.share {
                    $0.shareID = shareID()
                    $0.consumedCapacity = share.mapValues { Quantity($0) }
                }
            }
        }
        devices.config = claim.settings(for: allocation, classes)
        if let terms = allocation.nodes {
            nodeSelector = CoreV1.NodeSelector { $0.nodeSelectorTerms = terms.map(CoreV1.NodeSelectorTerm.init) }
        }
        allocationTimestamp = now
    }
}

extension ResourceV1.DeviceClaim {
    /// The part of a request that a result names: `gpu`, or `gpu/large` for one of several choices.
    fileprivate func choice(
        _ name: String
    ) -> (deviceClass: String, tolerations: [ResourceV1.DeviceToleration])? {
        for request in requests {
            if request.name == name, let exactly = request.exactly {
                return (exactly.deviceClassName, exactly.tolerations)
            }
            for choice in request.firstAvailable where "\(request.name)/\(choice.name)" == name {
                return (choice.deviceClassName, choice.tolerations)
            }
        }
        return nil
    }

    /// The settings of the classes, then those of the claim.
    fileprivate func settings(
        for allocation: DeviceAllocation, _ classes: [String: ResourceV1.DeviceClass]
    ) -> [ResourceV1.DeviceAllocationConfiguration] {
        // For each request the choice that was used, in the order of the claim.
        let used = requests.compactMap { request in
            allocation.devices.first { $0.request == request.name || $0.request.hasPrefix("\(request.name)/") }?.request
        }
        var (ofClasses, requestsOfClass): ([String], [String: [String]]) = ([], [:])
        for name in used {
            guard let deviceClass = choice(name)?.deviceClass else { continue }
            if requestsOfClass[deviceClass] == nil { ofClasses.append(deviceClass) }
            requestsOfClass[deviceClass, default: []].append(name)
        }
        var settings: [ResourceV1.DeviceAllocationConfiguration] = []
        for name in ofClasses {
            for setting in classes[name]?.spec.config ?? [] {
                settings.append(
                    ResourceV1.DeviceAllocationConfiguration {
                        ($0.source, $0.requests) = ("FromClass", requestsOfClass[name] ?? [])
                        $0.deviceConfiguration = setting.deviceConfiguration
                    })
            }
        }
        for setting in config {
            let isUsed = used.contains { name in
                setting.requests.contains(name) || setting.requests.contains(String(name.prefix { $0 != "/" }))
            }
            guard setting.requests.isEmpty || isUsed else { continue }
            settings.append(
                ResourceV1.DeviceAllocationConfiguration {
                    ($0.source, $0.requests) = ("FromClaim", setting.requests)
                    $0.deviceConfiguration = setting.deviceConfiguration
                })
        }
        return settings
    }

    /// The names of the classes in all requests.
    var classNames: Set<String> {
        Set(
            requests.flatMap {
                [$0.exactly?.deviceClassName].compactMap { $0 } + $0.firstAvailable.map(\.deviceClassName)
            })
    }
}

extension CoreV1.NodeSelectorTerm {
    fileprivate init(_ term: NodeSelectorTerm) {
        self.init()
        matchExpressions = term.expressions.map { requirement in
            CoreV1.NodeSelectorRequirement {
                ($0.key, $0.operator, $0.values) = (requirement.key, requirement.operator.rawValue, requirement.values)
            }
        }
        matchFields = term.fields.map { requirement in
            CoreV1.NodeSelectorRequirement {
                ($0.key, $0.operator, $0.values) = (
                    requirement.field, requirement.operator.rawValue, requirement.values
                )
            }
        }
    }
}
