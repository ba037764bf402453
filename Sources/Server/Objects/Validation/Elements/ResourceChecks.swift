internal import Kubernetes
internal import Wire

/// Checks of resource amounts: requests of containers, and limits of quotas and ranges.
enum ResourceChecks {
    static let tables: [TypeChecks] = [
        checks(
            CoreV1.ResourceRequirements.self,
            .guarded(
                .has("claims") || .entry("limits", isUnusual) || .entry("requests", isUnusual)
                    || .has("limits") && .compares(["requests"], ["limits"], exceeds),
                .message { requirements($0, ofPod: false, &$1) }))
    ]

    /// Whether an amount is negative, or of a resource that has rules of its own.
    @Sendable private static func isUnusual(_ name: String, _ amount: Value) -> Bool {
        name != "cpu" && name != "memory" || String(amount)?.utf8.first == UInt8(ascii: "-")
    }

    @Sendable private static func exceeds(_ requests: [Value], _ limits: [Value]) -> Bool {
        guard case .map(let requests)? = requests.first, case .map(let limits)? = limits.first else { return false }
        return requests.entries.contains { request in
            guard let limit = limits[request.key].flatMap(Quantity.init), let amount = Quantity(request.value) else {
                return false
            }
            return order(amount, limit) > 0
        }
    }

    /// Compares two amounts. Equal texts are common, and need no parsing.
    private static func order(_ request: Quantity, _ limit: Quantity) -> Int {
        request.text == limit.text ? 0 : request.compare(limit)
    }

    private static let standard: Set<String> = [
        "cpu", "memory", "ephemeral-storage", "storage", "pods", "services",
        "replicationcontrollers", "resourcequotas", "secrets", "configmaps",
        "persistentvolumeclaims", "services.nodeports", "services.loadbalancers",
        "requests.cpu", "requests.memory", "requests.ephemeral-storage", "requests.storage",
        "limits.cpu", "limits.memory", "limits.ephemeral-storage",
    ]
    private static let ofContainers: Set<String> = ["cpu", "memory", "ephemeral-storage"]
    private static let whole: Set<String> = [
        "pods", "services", "replicationcontrollers", "resourcequotas", "secrets", "configmaps",
        "persistentvolumeclaims", "services.nodeports", "services.loadbalancers",
    ]

    /// - Parameters:
    ///   - tree: Requests and limits.
    ///   - ofPod: Whether they belong to the pod, not to a container.
    static func requirements(_ tree: Message, ofPod: Bool, _ errors: inout ErrorCollector) {
        if tree.isEmpty { return }
        let limits = amounts(of: tree[ContainerField.limits])
        let requests = amounts(of: tree[ContainerField.requests])
        for (name, quantity) in limits {
            errors.at("limits") { $0.at(key: name) { amount(name, quantity, ofPod, &$0) } }
        }
        let limitsByName = limits.indexed(by: \.name)
        for (name, quantity) in requests {
            errors.at("requests") { $0.at(key: name) { amount(name, quantity, ofPod, &$0) } }
            let limit = limitsByName[name]?.quantity
            compare(name, quantity, to: limit, &errors)
        }
        let names = (limits + requests).lazy.map(\.name)
        if names.contains(where: isHugePages), !names.contains(where: { $0 == "cpu" || $0 == "memory" }) {
            errors.forbidden(nil, "HugePages require cpu or memory")
        }
        if tree[claimsField] != nil { claims(CoreV1.ResourceRequirements(unchecked: tree).claims, &errors) }
    }

    private static let claimsField = CoreV1.ResourceRequirements.number("claims")

    /// Checks that the resource claims of a container exist in the pod and are unique.
    private static func claims(_ claims: [CoreV1.ResourceClaim], _ errors: inout ErrorCollector) {
        var keys: Set<String> = []
        var namesWithRequests: Set<String> = []
        errors.each("claims", of: claims) { errors, claim in
            let name = claim.name
            if name.isEmpty { return errors.required() }
            if !claim.request.isEmpty { errors.invalid("request", claim.request, Syntax.dnsLabel(claim.request)) }
            let key = claim.request.isEmpty ? name : "\(name)/\(claim.request)"
            if keys.contains(name) {
                errors.duplicate(nil, name)
            } else if keys.contains(key) {
                errors.duplicate(nil, key)
            } else if claim.request.isEmpty, namesWithRequests.contains(name) {
                errors.duplicate(nil, name)
            }
            keys.insert(key)
            if !claim.request.isEmpty { namesWithRequests.insert(name) }
            if !errors.pod.deviceClaims.contains(name), Budget.spend(steps: 10 * errors.pod.deviceClaims.count) {
                let known = errors.pod.deviceClaims.sorted { $0.precedes($1) }
                errors.notFound(
                    nil, name,
                    "must be one of the names in pod.spec.resourceClaims"
                        + (known.isEmpty ? " which is empty" : ": \(known.joined(separator: ", "))"))
            }
        }
    }

    private static func isHugePages(_ name: String) -> Bool { name.hasPrefix("hugepages-") }

    /// Checks that an amount of huge pages is a multiple of the page size, which is the suffix of the resource's name.
    private static func wholePages(_ name: String, _ quantity: Quantity, _ errors: inout ErrorCollector) {
        guard isHugePages(name) else { return }
        let size = (try? Quantity(parsing: name.dropFirst("hugepages-".count)))?.units ?? 0
        if size <= 0 || quantity.units % size != 0 {
            errors.invalid(
                nil, quantity.text,
                "\(quantity.text) is not positive integer multiple of \(name)")
        }
    }

    /// Returns the amounts, sorted by name.
    private static func amounts(of value: Value?) -> [(name: String, quantity: Quantity)] {
        guard case .map(let map)? = value else { return [] }
        return map.entries.compactMap { entry in Quantity(entry.value).map { (entry.key, $0) } }
    }

    private static func amount(
        _ name: String, _ quantity: Quantity, _ ofPod: Bool, _ errors: inout ErrorCollector
    ) {
        if !ofContainers.contains(name) || ofPod { otherName(name, ofPod, &errors) }
        quantityValue(name, quantity, &errors)
        wholePages(name, quantity, &errors)
    }

    /// Checks the name of an uncommon resource.
    private static func otherName(_ name: String, _ ofPod: Bool, _ errors: inout ErrorCollector) {
        let mark = errors.all.count
        resourceName(name, &errors)
        if ofPod {
            if errors.isClean(since: mark), !["cpu", "memory"].contains(name), !isHugePages(name) {
                errors.notSupported(nil, name, ["cpu", "hugepages-", "memory"])
            }
        } else {
            containerName(name, &errors)
        }
    }

    /// Checks the name of a container's resource.
    static func containerName(_ name: String, _ errors: inout ErrorCollector) {
        if !name.contains("/") {
            if !isHugePages(name), !ofContainers.contains(name) {
                errors.invalid(nil, name, "must be a standard resource for containers")
            }
        } else if !name.contains("kubernetes.io/"), !isExtendedName(name) {
            errors.invalid(nil, name, "doesn't follow extended resource name standard")
        }
    }

    /// Whether a name is that of an extended resource.
    static func isExtendedName(_ name: String) -> Bool {
        isExtended(name) && Syntax.qualifiedName("requests.\(name)").isEmpty
    }

    /// Checks the name of a resource.
    static func resourceName(_ name: String, _ errors: inout ErrorCollector) {
        if standard.contains(name) { return }
        let problems = Syntax.qualifiedName(name)
        errors.invalid(nil, name, problems)
        let isKnown = name.hasPrefix("hugepages-") || name.hasPrefix("requests.hugepages-")
        if problems.isEmpty, !name.contains("/"), !isKnown {
            errors.invalid(nil, name, "must be a standard resource type or fully qualified")
        }
    }

    /// Checks that an amount is not negative, and that it is an integer for countable resources.
    static func quantityValue(_ name: String, _ quantity: Quantity, _ errors: inout ErrorCollector) {
        if quantity.text.utf8.first == UInt8(ascii: "-") {
            errors.invalid(nil, quantity.text, "must be greater than or equal to 0")
        }
        let isCount = whole.contains(name) || name.hasPrefix("count/") || isExtended(name)
        guard isCount else { return }
        // As in Kubernetes, an amount whose thousandths overflow counts as an integer.
        let milli: SaturatingInt = quantity.milliunits
        if milli % 1000 != 0, milli != .max, milli != .min {
            errors.invalid(nil, quantity.text, "must be an integer")
        }
    }

    private static func isExtended(_ name: String) -> Bool {
        name.contains("/") && !name.hasPrefix("requests.") && !name.contains("kubernetes.io/")
    }

    private static func compare(
        _ name: String, _ request: Quantity, to limit: Quantity?, _ errors: inout ErrorCollector
    ) {
        let isExact = isExtended(name) || isHugePages(name)
        guard let limit else {
            if isExact {
                errors.required("limits", "Limit must be set for non overcommitable resources")
            }
            return
        }
        let order = order(request, limit)
        guard isExact ? order != 0 : order > 0 else { return }
        let relation = isExact ? "equal to" : "less than or equal to"
        errors.about("requests[\(name)]") {
            $0.invalid("requests", request.text, "must be \(relation) \(name) limit of \(limit.text)")
        }
    }
}
