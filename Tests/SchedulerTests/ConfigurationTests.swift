import Scheduler
import SchedulerEngine
import Testing
import Wire

@Suite("A KubeSchedulerConfiguration")
struct SchedulerConfigurationTests {
    private func configuration(_ yaml: String) throws -> SchedulerConfiguration {
        let header = "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n"
        return try SchedulerConfiguration(try Value(yaml: Array((header + yaml).utf8)))
    }

    @Test("has one default profile if it names none")
    func empty() throws {
        #expect(try configuration("").profiles == ["default-scheduler": SchedulerProfile()])
        #expect(try configuration("leaderElection: {leaderElect: false}").electsLeader == false)
    }

    @Test("limits the time in which drivers prepare devices")
    func bindingTimeout() throws {
        let file = "profiles: [{pluginConfig: [{name: DynamicResources, args: {bindingTimeout: 1m30s}}]}]"
        #expect(try configuration(file).profiles["default-scheduler"]?.devicePreparationMax == .seconds(90))
    }

    @Test("chooses plugins and their weights")
    func plugins() throws {
        let configuration = try configuration(
            """
            profiles:
            - schedulerName: first
              plugins:
                multiPoint: {disabled: [{name: TaintToleration}], enabled: [{name: NodeAffinity, weight: 7}]}
                score: {disabled: [{name: "*"}], enabled: [{name: ImageLocality}]}
            - schedulerName: second
            """)
        var first = SchedulerProfile()
        first.demand.unusedFilters = [.taintToleration]
        first.weights.leastAllocated = 0
        first.weights.balancedAllocation = 0
        first.weights.podTopologySpread = 0
        first.weights.interPodAffinity = 0
        first.weights.nodeAffinity = 0
        first.weights.taintToleration = 0
        first.weights.dynamicResources = 0
        #expect(configuration.profiles == ["first": first, "second": SchedulerProfile()])
    }

    @Test(
        "switches off what is done for a pod that fits nowhere",
        arguments: [
            ("postFilter: {disabled: [{name: DefaultPreemption}]}", false, true),
            ("multiPoint: {disabled: [{name: DefaultPreemption}]}", false, true),
            ("postFilter: {disabled: [{name: '*'}]}", false, false),
            ("postFilter: {disabled: [{name: '*'}], enabled: [{name: DefaultPreemption}]}", true, false),
            (
                "multiPoint: {disabled: [{name: DefaultPreemption}]}, postFilter: {enabled: [{name: DefaultPreemption}]}",
                true, true
            ),
        ])
    func postFilters(plugins: String, preempts: Bool, deallocatesClaims: Bool) throws {
        var profile = SchedulerProfile()
        profile.preempts = preempts
        profile.deallocatesClaims = deallocatesClaims
        #expect(try configuration("profiles: [{plugins: {\(plugins)}}]").profiles == ["default-scheduler": profile])
    }

    @Test("accepts a preScore that changes no score")
    func preScores() throws {
        let score = "score: {disabled: [{name: '*'}], enabled: [{name: NodeResourcesFit}, {name: TaintToleration}]}"
        let preScore = "preScore: {disabled: [{name: '*'}], enabled: [{name: TaintToleration}]}"
        let expected = try configuration("profiles: [{plugins: {\(score)}}]").profiles
        #expect(try configuration("profiles: [{plugins: {\(score), \(preScore)}}]").profiles == expected)
    }

    @Test("configures plugins")
    func arguments() throws {
        let configuration = try configuration(
            """
            profiles:
            - pluginConfig:
              - name: NodeResourcesFit
                args:
                  scoringStrategy:
                    type: RequestedToCapacityRatio
                    resources: [{name: example.com/gpu, weight: 3}]
                    requestedToCapacityRatio: {shape: [{utilization: 0, score: 0}, {utilization: 100, score: 10}]}
              - name: PodTopologySpread
                args:
                  defaultingType: List
                  defaultConstraints: [{maxSkew: 2, topologyKey: zone, whenUnsatisfiable: DoNotSchedule}]
              - name: InterPodAffinity
                args: {hardPodAffinityWeight: 5}
              - name: NodeAffinity
                args:
                  addedAffinity:
                    requiredDuringSchedulingIgnoredDuringExecution:
                      nodeSelectorTerms: [{matchExpressions: [{key: disk, operator: In, values: [ssd]}]}]
            """)
        var profile = SchedulerProfile()
        profile.weights.resources.strategy = .requestedToCapacityRatio([
            .init(utilization: 0, score: 0), .init(utilization: 100, score: 100),
        ])
        profile.weights.resources.resources = [.init("example.com/gpu", weight: 3)]
        profile.weights.requiredAffinity = 5
        var constraint = SpreadConstraint(topologyKey: "zone", skewMax: 2, selector: nil)
        constraint.countsPeers = true
        profile.defaultSpread = .init(required: [constraint])
        profile.demand.required = [NodeSelectorTerm([LabelRequirement("disk", .in, ["ssd"])])]
        #expect(configuration.profiles == ["default-scheduler": profile])
    }

    @Test(
        "refuses by name what is not supported",
        arguments: [
            ("plugins: []", "plugins: is not supported"),
            ("profiles: default", "profiles: must be a list"),
            ("percentageOfNodesToScore: 101", "percentageOfNodesToScore: must be a whole number from 0 to 100"),
            ("profiles: [{}, {}]", "profiles[0].schedulerName: is needed"),
            (
                "profiles: [{plugins: {bind: {enabled: [{name: A}]}}}]",
                "profiles[0].plugins.bind.enabled: is not supported"
            ),
            (
                "profiles: [{plugins: {score: {enabled: [{name: Coscheduling}]}}}]",
                "profiles[0].plugins.score.enabled[0].name: there is no plugin \"Coscheduling\""
            ),
            (
                "profiles: [{plugins: {multiPoint: {disabled: [{name: DefaultBinder}]}}}]",
                "profiles[0].plugins.multiPoint.disabled[0].name: DefaultBinder can't be disabled"
            ),
            (
                "profiles: [{plugins: {postFilter: {enabled: [{name: NodePorts}]}}}]",
                "profiles[0].plugins.postFilter.enabled[0].name: NodePorts is no postFilter plugin"
            ),
            (
                "profiles: [{plugins: {preScore: {disabled: [{name: TaintToleration}]}}}]",
                "profiles[0].plugins.preScore: TaintToleration can't score without it: disable it in score too"
            ),
            (
                "profiles: [{pluginConfig: [{name: DynamicResources, args: {bindingTimeout: 10ms}}]}]",
                "profiles[0].pluginConfig[0].args.bindingTimeout: must be at least 1 second"
            ),
            (
                "profiles: [{pluginConfig: [{name: NodeResourcesFit, args: {resources: [a]}}]}]",
                "profiles[0].pluginConfig[0].args.resources: is not supported"
            ),
        ])
    func refusals(yaml: String, expected: String) {
        let error = #expect(throws: ConfigurationError.self) { try configuration(yaml) }
        #expect(error?.description == expected)
    }
}
