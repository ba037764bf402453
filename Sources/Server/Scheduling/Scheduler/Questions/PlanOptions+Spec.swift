import APIErrors
import Kubernetes
import SchedulerEngine
import Wire

extension PlanOptions {
    /// - Parameter path: The field that errors name.
    /// - Throws: 422 for an invalid option.
    init(_ spec: MartletSchedulingV1.PlanOptions?, at path: String = "options") throws(APIError) {
        self.init()
        guard let spec else { return }
        nodes = try Self.selector(spec.nodeSelector, "\(path).nodeSelector")
        namespaces = try Self.selector(spec.namespaceSelector, "\(path).namespaceSelector")
        pods = try Self.selector(spec.podSelector, "\(path).podSelector")
        if let text = spec.minAge {
            guard let age = try? GoDuration(parsing: text), age.nanoseconds >= 0 else {
                throw .invalid("\(path).minAge", "\"\(text)\"", "must be a duration that is not negative, such as 30m")
            }
            ageSecondsMin = age.duration.components.seconds
        }
        headroomPercent = spec.headroomPercent ?? 0
        guard (0...99).contains(headroomPercent) else {
            throw .invalid("\(path).headroomPercent", "\(headroomPercent)", "must be between 0 and 99, inclusive")
        }
        for (index, name) in spec.allow.enumerated() {
            guard let permission = Permission(rawValue: name) else {
                let known: String = Permission.allCases.map(\.rawValue).joined(separator: ", ")
                throw .invalid("\(path).allow[\(index)]", "\"\(name)\"", "must be one of \(known)")
            }
            permissions.insert(permission)
        }
    }

    private static func selector(_ selector: MetaV1.LabelSelector?, _ field: String) throws(APIError) -> EngineSelector
    {
        guard let selector else { return EngineSelector([]) }
        do throws(SelectorError) { _ = try Wire.LabelSelector(object: selector.tree) } catch {
            throw .invalid(field, "\"object\"", "\(error)")
        }
        return EngineSelector(requirements(of: selector))
    }
}
