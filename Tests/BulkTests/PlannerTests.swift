import API
import APIErrors
import Authentication
import Authorization
import CaseFiles
import Kubernetes
import Registry
import Testing
import Wire
@testable import Bulk

@Suite("The object of an operation")
struct PlannerTests {
    /// The commands of a script. Settings name parts of a target, `in` is the object's own namespace:
    ///
    ///     defaults NAMESPACE [api=VERSION resource=NAME]
    ///     create|update|apply|patch|delete [api= resource= namespace= name= sub=] [kind=API,KIND object=NAME in=NAMESPACE]
    @Test(arguments: try Case.load("targets"))
    func isFound(_ example: Case) throws {
        var batch = Batch()
        batch.encoding = .json
        var output: [String] = []
        for line in example.script {
            if line.verb == "defaults" {
                batch.defaults = target(line)
                batch.defaults.namespace = line.name
                continue
            }
            let planner = OperationPlanner(batch, from: RequestSender(ofOperationsBy: UserInfo(name: "alice"))) {
                version, name, kind in
                let type = Schema.resourceTypes.first {
                    $0.apiVersion == version && (name.isEmpty ? $0.kind == kind : $0.resource?.name == name)
                }
                return type?.resource
            }
            do throws(APIError) {
                output.append(Self.show(try planner.plan(BulkOperation(target: target(line), action(line)), at: 0)))
            } catch { output.append("\(error.code) \(error.message)") }
        }
        #expect(output == example.expected)
    }

    private func target(_ line: Line) -> Target {
        var target = Target()
        target.apiVersion = line["api"] ?? ""
        target.resource = line["resource"] ?? ""
        target.namespace = line["namespace"] ?? ""
        target.name = line["name"] ?? ""
        target.subresource = line["sub"] ?? ""
        return target
    }

    private func action(_ line: Line) -> BulkOperation.Action? {
        let kind = line.list("kind")
        var metadata = ValueMap()
        if let name = line["object"] { metadata["name"] = .string(name) }
        if let namespace = line["in"] { metadata["namespace"] = .string(namespace) }
        var map = ValueMap()
        if kind.count == 2 { (map["apiVersion"], map["kind"]) = (.string(kind[0]), .string(kind[1])) }
        map["metadata"] = .map(metadata)
        let object = Value.map(map).json
        return switch line.verb {
        case "create": .create(object: object, requestID: "")
        case "update": .update(object: object)
        case "apply": .apply(object: object, isForced: false)
        case "patch": .patch(.merge, Array("{}".utf8))
        case "delete": .delete(BulkOperation.Deletion())
        default: nil
        }
    }

    /// The verb and path that an HTTPS request would have, and the key.
    private static func show(_ planned: PlannedOperation) -> String {
        let target = planned.request.target
        let path = [target.group, target.version, target.namespace, target.resource, target.name, target.subresource]
        let object = planned.object
        let key = object.name.isEmpty ? "none" : "\(object.resource)/\(object.namespace)/\(object.name)"
        return "\(target.verb) \(path.map { $0 ?? "-" }.joined(separator: " ")) key \(key)"
    }

    @Test("is also found in protobuf, with and without an envelope")
    func protobuf() throws {
        let pod = CoreV1.Pod { ($0.metadata.name, $0.metadata.namespace) = ("p", "a") }
        let plain = try ObjectFacts(of: ObjectCodec.bytes(pod.tree), .plain)
        #expect((plain.name, plain.namespace, plain.kind) == ("p", "a", ""))
        let enveloped = ObjectCodec.encode(pod.tree, .protobuf)
        #expect(ObjectForm(of: enveloped, in: .protobuf) == .envelope)
        let whole = try ObjectFacts(of: enveloped, .envelope)
        #expect((whole.name, whole.apiVersion, whole.kind) == ("p", "v1", "Pod"))
        #expect(ObjectForm(of: Array("{}".utf8), in: .protobuf) == .json)
    }
}
