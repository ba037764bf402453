import Kubernetes
import Wire

struct PodHooks: KindHooks {
    func gracePeriod(of object: Message, asked: Int?, now: Timestamp) -> GracePeriod {
        let pod = CoreV1.Pod(unchecked: object)
        let wanted = asked.map(Self.atLeastOneSecondIfNegative)
        guard let end = pod.metadata.deletionTimestamp else {
            let isRunning =
                !pod.spec.nodeName.isEmpty
                && !pod.hasEnded
            let own = wanted ?? pod.spec.terminationGracePeriodSeconds ?? 0
            let seconds = isRunning ? Self.atLeastOneSecondIfNegative(own) : 0
            return .given(seconds: seconds, end: now.adding(seconds: seconds))
        }
        let left = Self.atLeastOneSecondIfNegative(pod.metadata.deletionGracePeriodSeconds ?? 0)
        guard left > 0 else {
            return .none
        }
        guard let seconds = wanted, seconds < left else {
            return .pending
        }
        // The period starts at the first deletion. That time is unknown if the end was limited to `latest`.
        let start = end < .latest ? end.adding(seconds: -left) : now
        let newEnd = start.adding(seconds: seconds)
        return newEnd < now
            ? .given(seconds: min(seconds, 1), end: now) : .given(seconds: seconds, end: newEnd)
    }

    private static func atLeastOneSecondIfNegative(_ seconds: Int) -> Int {
        seconds < 0 ? 1 : seconds
    }
}
