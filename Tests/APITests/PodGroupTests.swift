import API
import Kubernetes
import Testing
import Wire

@Suite("Groups of pods")
struct PodGroupTests {
    private let jobs = "/apis/batch/v1/namespaces/a/jobs"
    private let groups = "/apis/scheduling.k8s.io/v1alpha2/namespaces/a/podgroups"

    private func world() async throws -> World {
        try await World(optionalAPIs: OptionalAPIs(hasPodGroups: true))
    }

    private func group(_ name: String, _ policy: String, owner uid: String? = nil) -> Call {
        let owners = uid.map {
            #"{"apiVersion":"batch/v1","kind":"Job","name":"j","uid":"\#($0)","controller":true}"#
        }
        return .post(
            groups,
            #"""
            {"metadata":{"name":"\#(name)","ownerReferences":[\#(owners ?? "")]},
             "spec":{"schedulingPolicy":{\#(policy)}}}
            """#)
    }

    private func job(_ world: World, group: String = "") async throws -> String {
        let made = try await world.must(
            .post(
                jobs,
                #"""
                {"metadata":{"name":"j"},"spec":{"parallelism":2,"template":{"spec":{\#(group)"restartPolicy":"Never",
                 "containers":[{"name":"c","image":"i"}]}}}}
                """#))
        return made["metadata.uid"] ?? ""
    }

    @Test("that a Job owns and places at once keep the Job's parallelism", arguments: [true, false])
    func ownedGang(isGang: Bool) async throws {
        let world = try await world()
        let uid = try await job(world)
        try await world.must(group("g", isGang ? #""gang":{"minCount":2}"# : #""basic":{}"#, owner: uid))
        let answer = try await world.ask(.merge("\(jobs)/j", #"{"spec":{"parallelism":3}}"#))
        #expect(answer.status == (isGang ? 403 : 200))
        #expect(
            !isGang
                || answer["message"]
                    == #"jobs.batch "j" is forbidden: cannot change parallelism for a Job referencing "#
                    + #"gang-scheduled PodGroup "g""#
        )
        try await world.must(.merge("\(jobs)/j", #"{"metadata":{"labels":{"a":"b"}}}"#))
    }

    @Test("that a Job's pods name, and that somebody else owns, count alike")
    func namedGang() async throws {
        let world = try await world()
        try await world.must(group("g", #""gang":{"minCount":2}"#))
        _ = try await job(world, group: #""schedulingGroup":{"podGroupName":"g"},"#)
        #expect(try await world.ask(.merge("\(jobs)/j", #"{"spec":{"parallelism":3}}"#)).status == 403)
    }
}
