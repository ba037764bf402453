/// A part of a description whose size clients decide, and that a cache keeps.
protocol Sized {
    /// An estimate of the memory that the value refers to. O(*n*) in its elements.
    var byteCount: Int { get }
}

extension String: Sized {
    var byteCount: Int { 32 + utf8.count }
}

extension Optional: Sized where Wrapped: Sized {
    var byteCount: Int { self?.byteCount ?? 0 }
}

extension Array: Sized where Element: Sized {
    var byteCount: Int { totalBytes(each: \.byteCount) }
}

extension Set: Sized where Element: Sized {
    var byteCount: Int { totalBytes(each: \.byteCount) }
}

extension Collection {
    fileprivate func totalBytes(each: (Element) -> Int) -> Int {
        reduce(0) { $0 + MemoryLayout<Element>.stride + each($1) }
    }
}

// MARK: Selectors

extension LabelRequirement: Sized {
    var byteCount: Int { key.byteCount + values.byteCount }
}

extension LabelSelector: Sized {
    var byteCount: Int { requirements.byteCount }
}

extension NodeSelectorTerm: Sized {
    var byteCount: Int { expressions.byteCount + fields.totalBytes { $0.field.byteCount + $0.values.byteCount } }
}

extension PreferredTerm: Sized {
    var byteCount: Int { term.byteCount }
}

extension PodAffinityTerm: Sized {
    var byteCount: Int {
        topologyKey.byteCount + selector.byteCount + namespaces.byteCount + namespaceSelector.byteCount
    }
}

extension SpreadConstraint: Sized {
    var byteCount: Int { topologyKey.byteCount + selector.byteCount }
}

extension InterPodRules: Sized {
    var byteCount: Int {
        let ofTerms: Int = affinity.byteCount + antiAffinity.byteCount + preferred.totalBytes(each: \.term.byteCount)
        return ofTerms + spread.byteCount + preferredSpread.byteCount
    }
}

extension PodCounter.Key: Sized {
    var byteCount: Int {
        switch self {
        case .owner(let owner, let namespace): owner.byteCount + namespace.byteCount
        case .spread(let selector, let namespace): selector.byteCount + namespace.byteCount
        case .selected(let selections): selections.totalBytes { $0.namespaces.byteCount + $0.selector.byteCount }
        }
    }
}

// MARK: Nodes and volumes

extension NodeDemand: Sized {
    /// Without the profile's terms, which all pods share.
    var byteCount: Int {
        var bytes: Int = required.byteCount + preferred.byteCount + volumes.byteCount + features.byteCount
        bytes += nodeSelector.sorted.totalBytes { $0.key.byteCount + $0.value.byteCount }
        bytes += tolerations.totalBytes { $0.key.byteCount + $0.value.byteCount }
        bytes += domain.map { $0.key.byteCount + $0.value.byteCount } ?? 0
        return bytes + nodeName.byteCount + obstacle.byteCount + deviceObstacle.byteCount
    }
}

extension VolumeDemand: Sized {
    var byteCount: Int {
        present.byteCount + missing.byteCount + zones.totalBytes { $0.key.byteCount + $0.values.byteCount }
    }
}

extension MissingVolume: Sized {
    var byteCount: Int {
        let ofCandidates: Int = candidates.totalBytes { $0.name.byteCount + $0.nodes.byteCount }
        let ofProvisioning: Int = provisioning.map { $0.nodes.byteCount + $0.capacity.byteCount } ?? 0
        return selectedNode.byteCount + ofCandidates + ofProvisioning + (request?.selector.byteCount ?? 0)
    }
}

extension InlineDisk: Sized {
    var byteCount: Int {
        switch source {
        case .gcePersistentDisk(let name), .awsElasticBlockStore(let name), .iscsi(let name): name.byteCount
        case .rbd(let monitors, let pool, let image): monitors.byteCount + pool.byteCount + image.byteCount
        }
    }
}

extension RequestKey: Sized {
    var byteCount: Int {
        var bytes: Int = volumes.claims.byteCount + volumes.exclusiveClaims.byteCount + volumes.disks.byteCount
        bytes += volumes.attached.totalBytes { $0.driver.byteCount + $0.handle.byteCount }
        bytes += requests.exact.extended.totalBytes(each: \.name.byteCount)
        bytes += hostPorts.totalBytes { $0.address.byteCount + $0.networkProtocol.byteCount }
        return bytes + namespace.byteCount + delegatedResources.byteCount
    }
}

// MARK: Devices

extension DeviceDemand: Sized {
    var byteCount: Int { claims.byteCount + extended.byteCount }
}

extension DeviceDemand.Claim: Sized {
    var byteCount: Int {
        switch self {
        case .allocated(let nodes, _): return nodes.byteCount
        case .missing(let spec):
            let ofRequests: Int = spec.requests.totalBytes { $0.name.byteCount + $0.choices.byteCount }
            return ofRequests + spec.constraints.totalBytes { $0.attribute.byteCount + $0.requests.byteCount }
        }
    }
}

extension DeviceRequest.Choice: Sized {
    var byteCount: Int {
        var bytes: Int = name.byteCount + deviceClass.byteCount + selectors.byteCount
        bytes += tolerations.totalBytes { $0.key.byteCount + $0.value.byteCount }
        return bytes + capacity.totalBytes { $0.key.byteCount }
    }
}

extension ExtendedDemand: Sized {
    var byteCount: Int {
        let ofContainers: Int = requests.containers.totalBytes { container in
            container.name.byteCount + container.requests.totalBytes { $0.key.byteCount }
        }
        return ofContainers + classes.totalBytes { $0.key.byteCount + $0.value.byteCount }
    }
}
