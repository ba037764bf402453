import APIClient
import APIErrors
import Kubernetes
import Synchronization
import Wire

/// Scales workloads according to the resource usage of their pods.
public struct HorizontalPodAutoscalerController: Controller {
    public static let name = "horizontal-pod-autoscaler"
    /// Interval between evaluations of each autoscaler.
    static let period = Duration.seconds(15)
    /// The cost of one metric of one pod.
    private static let stepsPerReading: Int = 100
    /// Each metric takes one request, in every period.
    private static let stepsPerRequest: Int = 20_000

    private let context: ControllerContext
    private let loop: ControllerLoop
    private let writer: Writer
    private let autoscalers: Informer
    private let pods: Informer
    private let histories = Histories()
    /// The histories again, for the next leader.
    private let timers: TimerTable

    public init(_ context: ControllerContext) {
        self.context = context
        loop = ControllerLoop(context)
        writer = Writer(context)
        timers = loop.timers("autoscalers")
        autoscalers = context.informers.informer(AutoscalingV2.HorizontalPodAutoscaler.messageType)
        pods = context.informers.informer(CoreV1.Pod.messageType, .label)
        loop.ignoresReads(of: pods).reconciles(autoscalers) { change in
            // Changes of the autoscaler's own status need no evaluation.
            let old = change.old.flatMap(AutoscalingV2.HorizontalPodAutoscaler.init)
            let new = change.new.flatMap(AutoscalingV2.HorizontalPodAutoscaler.init)
            return old?.spec != new?.spec
        }
    }

    public func run() async {
        await loop.run { key throws(APIError) in
            guard let autoscaler = autoscalers.view(AutoscalingV2.HorizontalPodAutoscaler.self, key) else {
                histories.remove(key)
                timers[key] = [:]
                return nil
            }
            try await reconcile(autoscaler, key)
            return Self.period
        }
    }

    private func reconcile(
        _ autoscaler: AutoscalingV2.HorizontalPodAutoscaler, _ key: ObjectKey
    ) async throws(APIError) {
        var updated = autoscaler
        var notes: [EventNote] = []
        let regarding = CoreV1.ObjectReference(to: autoscaler.tree)
        do throws(APIError) {
            let address = try scaleAddress(of: autoscaler)
            guard let scale = AutoscalingV1.Scale(try await context.client.get(address)) else {
                throw .noResponse("the scale of \(address) is none")
            }
            let pods = try pods(selectedBy: scale, key.namespace)
            try Budget.require(
                steps: autoscaler.spec.metrics.count * (Self.stepsPerRequest + pods.count * Self.stepsPerReading))
            let observed = ObservedAutoscaler(
                autoscaler: autoscaler, scale: scale, pods: pods, readings: await readings(autoscaler, scale),
                rivals: histories.rivals(of: key, scale.status.selector, pods),
                history: histories[key] ?? ScalingHistory(timers[key], now: timers.clock.now),
                now: context.time.now, uptime: timers.clock.now,
                settings: context.settings.autoscalers)
            var outcome = observed.reconcile()
            try Budget.require()
            notes = outcome.notes
            if let rescale = outcome.rescale {
                notes.append(await self.rescale(scale, rescale, address, regarding, &outcome))
            }
            histories[key] = outcome.history
            timers[key] = outcome.history.timers()
            updated.status = outcome.status
        } catch {
            // The loop reports an exceeded budget.
            try Budget.require()
            notes.append(EventNote(.warning, about: regarding, "FailedGetScale", error.message))
            updated.status.set(
                "AbleToScale", false, "FailedGetScale",
                "the HPA controller was unable to get the target's current scale: \(error.message)",
                context.time.now)
        }
        for note in notes { context.events.record(note) }
        if updated != autoscaler { try await writer.perform([.updatePart(updated.tree, "status")]) }
    }

    private func readings(
        _ autoscaler: AutoscalingV2.HorizontalPodAutoscaler, _ scale: AutoscalingV1.Scale
    ) async -> [MetricsReader.Reading] {
        let reader = MetricsReader(
            client: context.client, kinds: context.kinds, namespace: autoscaler.metadata.namespace,
            selector: scale.status.selector)
        var readings: [MetricsReader.Reading] = []
        for metric in autoscaler.spec.metrics { readings.append(await reader.read(metric)) }
        return readings
    }

    /// Writes the new number of replicas. Returns the events to record.
    private func rescale(
        _ scale: AutoscalingV1.Scale, _ wanted: (replicas: Int, reason: String),
        _ address: ResourceAddress, _ regarding: CoreV1.ObjectReference,
        _ outcome: inout ObservedAutoscaler.Outcome
    ) async -> EventNote {
        let now = context.time.now
        let text = "New size: \(wanted.replicas); reason: \(wanted.reason)"
        do throws(APIError) {
            try await write(wanted.replicas, to: scale, address)
            outcome.history.change(by: wanted.replicas - scale.spec.replicas, now: timers.clock.now)
            outcome.status.lastScaleTime = now.wholeSeconds
            outcome.status.set(
                "AbleToScale", true, "SucceededRescale",
                "the HPA controller was able to update the target scale to \(wanted.replicas)", now)
            return EventNote(.normal, about: regarding, "SuccessfulRescale", text)
        } catch {
            outcome.status.set(
                "AbleToScale", false, "FailedUpdateScale",
                "the HPA controller was unable to update the target scale: \(error.message)", now)
            return EventNote(
                .warning, about: regarding, "FailedRescale", "\(text); error: \(error.message)")
        }
    }

    /// Largest number of attempts to change a scale that others change too.
    private static let attemptsMax = 5

    private func write(
        _ replicas: Int, to scale: AutoscalingV1.Scale, _ address: ResourceAddress
    ) async throws(APIError) {
        var scale = scale
        for attempt in 1...Self.attemptsMax {
            scale.spec.replicas = replicas
            try Budget.require()
            do throws(APIError) {
                _ = try await context.client.update(scale.tree, at: address, WriteOptions())
                return
            } catch  where error.isConflict && attempt < Self.attemptsMax {
                scale = AutoscalingV1.Scale(try await context.client.get(address)) ?? scale
            }
        }
    }

    private func scaleAddress(
        of autoscaler: AutoscalingV2.HorizontalPodAutoscaler
    ) throws(APIError) -> ResourceAddress {
        let target = autoscaler.spec.scaleTargetRef
        guard let type = target.type(in: context.kinds), type.resource != nil else {
            throw .noResponse("no matches for kind \"\(target.kind)\" in group \"\(target.group)\"")
        }
        return ResourceAddress(
            type, namespace: autoscaler.metadata.namespace, name: target.name, subresource: "scale")
    }

    private func pods(
        selectedBy scale: AutoscalingV1.Scale, _ namespace: String
    ) throws(APIError) -> [CoreV1.Pod] {
        do throws(SelectorError) {
            let selector = try LabelSelector(parsing: scale.status.selector)
            var exact: [String: String] = [:]
            // Any label narrows the search, and each lookup reads all requirements.
            for key in selector.requirements.prefix(16).map(\.key) { exact[key] = selector.exactValue(of: key) }
            let key = SelectorKey(namespace, selector: exact, in: .label, of: pods)
            let candidates = pods.views(CoreV1.Pod.self, .label, key.text)
            guard Budget.spend(steps: selector.steps(toMatch: candidates.count)) else { return [] }
            return candidates.filter { selector.matches($0.metadata.labels) }
        } catch {
            throw .noResponse("couldn't convert selector into a corresponding internal selector object: \(error)")
        }
    }
}

/// The scaling history of each autoscaler, which its status does not contain, and the pods that it selects.
private final class Histories: Sendable {
    private let entries = Mutex<[ObjectKey: ScalingHistory]>([:])
    private let selectors = Mutex<[ObjectKey: LabelSelector]>([:])

    func remove(_ key: ObjectKey) {
        self[key] = nil
        selectors.withLock { $0[key] = nil }
    }

    /// Records what an autoscaler selects. Returns the others that select one of its pods.
    func rivals(of key: ObjectKey, _ selector: String, _ pods: [CoreV1.Pod]) -> [ObjectKey] {
        selectors.withLock { selectors in
            // An invalid selector selects no pods, and is reported where these are listed.
            do throws(SelectorError) {
                selectors[key] = selector.isEmpty ? nil : try LabelSelector(parsing: selector)
            } catch { selectors[key] = nil }
            return selectors.filter { other, selector in
                other != key && other.namespace == key.namespace
                    && pods.contains { selector.matches($0.metadata.labels) }
            }.map(\.key).sorted { $0.name < $1.name }
        }
    }

    subscript(key: ObjectKey) -> ScalingHistory? {
        get { entries.withLock { $0[key] } }
        set { entries.withLock { $0[key] = newValue } }
    }
}

extension AutoscalingV2.CrossVersionObjectReference {
    /// `apps` of `apps/v1`
    var group: Substring {
        apiVersion.contains("/") ? apiVersion.prefix { $0 != "/" } : ""
    }

    /// As in Kubernetes, group and kind decide: the version may be missing, or no longer served.
    func type(in kinds: ServedKinds) -> MessageType? {
        kinds.type(apiVersion, kind) ?? kinds.type(group: String(group), kind: kind)
    }
}
