import APIClient
import APIErrors
import ArgumentParser
import CommandSupport
import ControlPlane
import KubeClient
import Kubernetes
import Posix
import Scheduler
import SchedulerEngine
import StrategyHost
import Wire

extension SchedulerCommand {
    /// `martlet scheduler advise`: what each strategy would save on any cluster.
    struct Advise: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract:
                "Show which nodes of any Kubernetes cluster could be freed, what is out of balance, and why pods are pending.",
            discussion: """
                Only lists objects, and changes nothing. Needs no Martlet server.

                    martlet scheduler advise
                    martlet scheduler advise --price m5.large=0.096 --moves
                    martlet scheduler advise --pod shop/web-0

                Without access to the cluster, use a dump:

                    kubectl get -A -o json > cluster.json \\
                     \(ClusterObjects.dumpResources)
                    martlet scheduler advise --from cluster.json
                """)
        private static let shippedStrategies = ["bin-packing", "spread", "affinity"]

        @OptionGroup var cluster: KubectlOptions
        @Option(
            help: ArgumentHelp(
                "Output of kubectl get -o yaml or -o json, a directory or archive of such files, a support bundle, a "
                    + "snapshot, or - for standard input. May be repeated.", valueName: "dump"))
        var from: [String] = []
        @Option(
            help: ArgumentHelp(
                "Strategy to compare. May be repeated. (default: the three built-in ones)", valueName: "id"))
        var strategy: [String] = []
        @Option(
            help: ArgumentHelp(
                "Configuration of the strategies, as in spec.config of a SchedulingPolicy.", valueName: "json"))
        var config: String?
        @OptionGroup var scope: PlanFlags.Basic
        @OptionGroup var plan: PlanFlags
        @OptionGroup var prices: PriceFlags
        @Option(help: ArgumentHelp("Also move the pods with this schedulerName. May be repeated.", valueName: "name"))
        var schedulerName: [String] = []
        @Option(help: ArgumentHelp("Only explain on which nodes this pod fits.", valueName: "namespace/name")) var pod:
            String?
        @Flag(help: "List every move, risk and obstacle of the plan, and every node that stays.") var moves = false
        @Option(help: "Directory with the libraries of scheduling strategies.") var pluginDir: String?
        @Flag(help: "Print JSON, with the complete plan of each strategy.") var json = false

        func validate() throws {
            _ = try plan.spec(scope)
            if !from.isEmpty, cluster.isSet {
                throw ValidationError("--from excludes --kubeconfig, --context and the other flags for a cluster")
            }
            if pod == nil { try cluster.rejectNamespace() }
            if strategy.contains("") { throw ValidationError("--strategy needs the name of a strategy") }
            if config != nil, strategy.isEmpty {
                throw ValidationError("--config needs --strategy to name its strategy")
            }
            if pod != nil, !strategy.isEmpty || scope.isSet || plan.isSet || prices.isSet || moves {
                throw ValidationError("--pod makes no plan, so it excludes the flags for strategies, prices and moves")
            }
        }

        func run() async throws {
            var read = from.isEmpty ? try await ClusterObjects(of: cluster.load()) : try ClusterObjects(from: from)
            defer { Progress.clear() }
            try read.checkNotEmpty()
            read.objects = read.objects.map(adopted)
            let stored = StoredCluster(time: SystemTime(), pluginDirectory: pluginDirectory)
            for object in read.objects { stored.add(object) }
            let lines: [String]
            if let pod {
                lines = try explanation(of: pod, in: stored, read.source)
            } else {
                let simulator: StoredCluster.Simulator = stored.simulator(pricing: try prices.pricing())
                Progress.show("Planning")
                let forecasts = try await forecasts(simulator)
                var advice = Advice(
                    of: read, forecasts, stored, simulator,
                    rebalancing: try await rebalancing(of: read, Advice.best(of: forecasts), simulator),
                    expectsPrices: prices.isSet)
                if json, !advice.best.plan.obstacles.isEmpty {
                    advice.remedied = try await simulate(named(advice.best.strategy), try plan.spec(scope), simulator) {
                        $0.options.assumesRemedies = true
                    }.value
                }
                var balancing: MartletSchedulingV1.ConsolidationSpec = try plan.spec(scope)
                balancing.options?.balance = true
                advice.balanced = try await simulate(.builtIn, balancing, simulator).value
                lines = json ? [advice.json] : AdviceText(advice, listsAll: moves).lines
            }
            Progress.clear()
            var output = LineOutput()
            // A dump may have any characters in its names.
            for line in lines { try output.line(line) }
            try output.flush()
        }

        /// Gives the pods of `--scheduler-name` to the default scheduler.
        private func adopted(_ object: Message) -> Message {
            guard !schedulerName.isEmpty, var pod = CoreV1.Pod(object), schedulerName.contains(pod.spec.schedulerName)
            else {
                return object
            }
            pod.spec.schedulerName = SchedulerProfile.defaultName
            return pod.tree
        }

        private var pluginDirectory: String {
            pluginDir ?? PluginLoader.installedDirectory(ofProgramIn: Files.programDirectory)
        }

        private func named(_ id: String) -> PlanStrategy {
            PlanStrategy(id, config: id == PluginHost.builtInID ? nil : config.map { Array($0.utf8) })
        }

        /// Plans as `martlet rebalance` does with the same options, and then with the flags that may free more.
        private func rebalancing(
            of read: ClusterObjects, _ best: Advice.Forecast, _ simulator: StoredCluster.Simulator
        ) async throws -> Advice.RebalanceForecast {
            let policy = read.objects.lazy.compactMap(MartletSchedulingV1.SchedulingPolicy.init).first
            let cluster = ClusterStrategy(of: policy, pluginDirectory: pluginDirectory)
            func plan(
                _ strategy: PlanStrategy, isSurviving: Bool, assumingRemedies: Bool = false
            ) throws -> Task<Advice.Simulation, any Error> {
                simulate(strategy, try self.plan.spec(scope, survivingByDefault: isSurviving), simulator) {
                    $0.options.assumesRemedies = assumingRemedies
                }
            }
            let other = named(best.strategy)
            let naming = " --strategy \(best.strategy)"
            let usual = strategy.isEmpty ? cluster.planStrategy ?? .packing : other
            let flags = strategy.isEmpty ? "" : naming
            var variants: [(flags: String, strategy: PlanStrategy, isSurviving: Bool)] = []
            if other != usual { variants.append((naming, other, true)) }
            if self.plan.surviveNodeLoss == nil {
                variants =
                    ([(flags, usual, true)] + variants).map { ($0.0 + " --no-survive-node-loss", $0.1, false) }
                    + variants
            }
            let running = try variants.map { ($0.flags, try plan($0.strategy, isSurviving: $0.isSurviving)) }
            var forecast = Advice.RebalanceForecast(
                flags: flags, plan: try await plan(usual, isSurviving: true).value,
                doubt: cluster.doubt)
            for (flags, task) in running { forecast.alternatives.append((flags, try await task.value)) }
            if !forecast.plan.obstacles.isEmpty {
                forecast.remedied = try await plan(usual, isSurviving: true, assumingRemedies: true).value
            }
            return forecast
        }

        /// - Parameter plan: nil to schedule all pods again.
        private func simulate(
            _ strategy: PlanStrategy, _ plan: MartletSchedulingV1.ConsolidationSpec?,
            _ simulator: StoredCluster.Simulator,
            adjust: @escaping @Sendable (inout ConsolidationLimits) -> Void = { _ in }
        ) -> Task<Advice.Simulation, any Error> {
            let spec = MartletSchedulingV1.SchedulingSimulationSpec {
                $0.strategy = strategy.id
                $0.config = strategy.config.map { RawJSON(bytes: $0) }
                $0.consolidate = plan
            }
            return Task.detached {
                do throws(APIError) { return try simulator.simulate(spec, adjust: adjust) } catch {
                    throw CommandError(error.details?.causes.first?.message ?? error.message)
                }
            }
        }

        /// Runs two simulations for each strategy, on all cores.
        private func forecasts(_ simulator: StoredCluster.Simulator) async throws -> [Advice.Forecast] {
            var ids: [String] = []
            for id in strategy.isEmpty ? Self.shippedStrategies : strategy where !ids.contains(id) { ids.append(id) }
            let spec: MartletSchedulingV1.ConsolidationSpec = try plan.spec(scope)
            let running = ids.map {
                (id: $0, plan: simulate(named($0), spec, simulator), fresh: simulate(named($0), nil, simulator))
            }
            var forecasts: [Advice.Forecast] = []
            for (id, plan, fresh) in running {
                forecasts.append(
                    Advice.Forecast(strategy: id, plan: try await plan.value, fresh: try await fresh.value))
            }
            return forecasts
        }

        private func explanation(of pod: String, in stored: StoredCluster, _ source: String) throws -> [String] {
            let parts: [String] = pod.split(separator: "/", maxSplits: 1).map(String.init)
            let name: PodName =
                parts.count == 2 ? PodName(parts[0], parts[1]) : PodName(cluster.namespace ?? "default", pod)
            guard let status = stored.explain(namespace: name.namespace, name: name.name) else {
                throw CommandError(
                    "\(source) has no running or pending pod \(name): name it as NAMESPACE/NAME")
            }
            return json ? [status.tree.jsonText] : AdviceText.explanation(of: name, status)
        }
    }
}

extension Message {
    var jsonText: String { String(decoding: Value.message(self).json, as: UTF8.self) }
}
