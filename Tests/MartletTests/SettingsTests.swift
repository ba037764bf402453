import API
import ArgumentParser
import Authentication
import CommandSupport
import Controllers
@testable import ControlPlane
import Joining
import Kubernetes
import Registry
import Scheduler
import SimulatedNodes
import Testing

@testable import martlet

@Suite("The command line of martlet serve")
struct SettingsTests {
    /// The settings that words lead to, or why not.
    private func settings(_ words: String...) -> Result<Settings, SettingError> {
        do {
            return .success(try Settings(command(words)))
        } catch let error as SettingError {
            return .failure(error)
        } catch {
            return .failure(SettingError("", "\(error)"))
        }
    }

    /// Words that are valid are read without the program's other commands, which saves a debug build most of the time.
    private func command(_ words: [String]) throws -> Serve {
        if let serve = try? Serve.parseQuickly(words), serve.flags.config == nil { return serve }
        return try #require(try Martlet.parsed(["serve"] + words) as? Serve)
    }

    private func refusal(_ word: String) -> String? {
        guard case .failure(let error) = settings(word) else { return nil }
        return "\(error)"
    }

    @Test("is the same whether its groups of flags are parsed singly or together")
    func quickParsing() throws {
        let words = ["--service-account-issuer=a", "--anonymous-auth=false", "--service-account-issuer=b", "--v=2"]
        #expect(try FlagValues.all(of: Serve.parseQuickly(words)) == FlagValues.all(of: Serve.parse(words)))
    }

    @Test("can turn the fast paths of writes off")
    func fastPaths() throws {
        let usual = try settings().get()
        #expect(usual.recipeUse == .repeated)
        let general = try settings("--write-recipes=never").get()
        #expect(general.recipeUse == .never)
        #expect(throws: SettingError.self) { try settings("--write-recipes=sometimes").get() }
    }

    @Test("takes flags of Kubernetes that ask for what it does anyway")
    func redundantFlags() throws {
        let taken = try settings("--profiling=False", "--max-requests-inflight=7", "--storage-backend=etcd3").get()
        #expect(taken.requestsMax == 7)
        let command = ["dev", "--", "program", "--profiling=true"]
        #expect(try GoCommandLine.translated(command, for: "dev") == command)
    }

    @Test(
        "reads a range of node ports as Kubernetes does",
        arguments: [
            ("80-90", "80-90"), ("80+10", "80-90"), ("80", "80-80"), ("0-65535", "1-65535"), ("90-80", nil),
            ("65535+1", nil), ("1-2-3", nil), ("80-", nil), ("0", nil), ("x", nil),
        ] as [(String, String?)])
    func nodePorts(_ text: String, _ expected: String?) {
        switch settings("--service-node-port-range=\(text)") {
        case .success(let taken): #expect(taken.nodePorts.description == expected)
        case .failure(let error):
            #expect(expected == nil)
            #expect("\(error)" == "--service-node-port-range takes a range of ports such as 30000-32767")
        }
    }

    @Test("has Kubernetes' bounds on requests in flight, and takes others")
    func limits() throws {
        let usual = try settings("--disable=cloud,scheduler").get()
        #expect(usual.requestsMax == 400)
        #expect(usual.mutatingRequestsMax == 200)
        #expect(!usual.runsScheduler)
        #expect(usual.runsControllers)
        let own = try settings(
            "--max-requests-inflight=7", "--max-mutating-requests-inflight=0"
        ).get()
        #expect(own.requestsMax == 7)
        #expect(own.mutatingRequestsMax == 0)
        #expect(try own.hasPriorities && !settings("--enable-priority-and-fairness=false").get().hasPriorities)
    }

    @Test(
        "refuses requests without credentials where everybody may do everything",
        arguments: [
            ("RBAC", "true", true), ("RBAC", "false", false), ("AlwaysAllow", "true", false),
            ("RBAC,AlwaysAllow", "true", false), ("AlwaysDeny", "true", true),
        ])
    func anonymous(modes: String, flag: String, isAllowed: Bool) throws {
        let settings = try settings("--authorization-mode=\(modes)", "--anonymous-auth=\(flag)").get()
        #expect(settings.allowsAnonymous == isAllowed)
    }

    @Test("knows Kubernetes' admission plugins")
    func admissionPlugins() throws {
        let own = try settings(
            "--enable-admission-plugins=NodeRestriction,PodNodeSelector",
            "--disable-admission-plugins=RuntimeClass,Priority"
        ).get()
        #expect(own.admission.disabledPlugins == ["Priority", "RuntimeClass"])
        #expect(own.admission.enabledPlugins == ["NodeRestriction", "PodNodeSelector"])
        #expect(
            refusal("--enable-admission-plugins=Priorities")
                == #"--enable-admission-plugins plugin "Priorities" is unknown"#)
        #expect(
            refusal("--disable-admission-plugins=x")
                == #"--disable-admission-plugins plugin "x" is unknown"#)
    }

    @Test("is alone without flags, and one of several with them")
    func members() throws {
        #expect(try !settings().get().cluster.opensPeerPort)
        let cluster = "n1=https://10.0.0.1:6480,n2=https://10.0.0.2:6480"
        let second = try settings(
            "--name=n2", "--initial-cluster=\(cluster)",
            "--join-token=correct-horse-battery-staple"
        ).get()
        #expect(second.cluster.opensPeerPort)
        #expect(second.cluster.listenHost == "10.0.0.2")
    }

    @Test(
        "gives up history every five minutes unless told otherwise",
        arguments: [
            ("5m", Duration.seconds(300)), ("1m30s", .seconds(90)), ("0", nil),
        ] as [(String, Duration?)])
    func compaction(text: String, expected: Duration?) throws {
        #expect(
            try settings("--etcd-compaction-interval=\(text)").get().compactionInterval
                == expected)
        #expect(try settings().get().compactionInterval == .seconds(300))
    }

    @Test(
        "keeps events for an hour unless told otherwise",
        arguments: [
            ("2h30m0s", Duration.seconds(9_000)), ("0", nil),
        ] as [(String, Duration?)])
    func events(text: String, expected: Duration?) throws {
        #expect(try settings("--event-ttl=\(text)").get().eventTTL == expected)
        #expect(try settings().get().eventTTL == .seconds(3_600))
    }

    @Test("limits the validity of tokens, and the time of pods on broken nodes, if told so")
    func lifetimes() throws {
        let usual = try settings("--service-account-jwks-uri=https://keys.test/jwks").get()
        #expect(usual.serviceAccountKeysURL == "https://keys.test/jwks")
        #expect(usual.tokenLifetime == TokenLifetime())
        #expect(
            "\(usual.admission.defaultTolerations)"
                == "DefaultTolerations(notReadySeconds: 300, unreachableSeconds: 300)")
        #expect(usual.controllers.nodeStartupGrace == .seconds(60))
        let own = try settings(
            "--service-account-max-token-expiration=24h", "--service-account-extend-token-expiration=false",
            "--default-not-ready-toleration-seconds=30", "--default-unreachable-toleration-seconds=0",
            "--node-startup-grace-period=5m"
        ).get()
        #expect(own.tokenLifetime == TokenLifetime(secondsMax: 86_400, isExtendedInPods: false))
        #expect(
            "\(own.admission.defaultTolerations)" == "DefaultTolerations(notReadySeconds: 30, unreachableSeconds: 0)")
        #expect(own.controllers.nodeStartupGrace == .seconds(300))
    }

    @Test("lets a store double that works today, whatever the machine's memory is")
    func storeQuota() throws {
        #expect(try settings("--quota-backend-bytes=5000").get().storeQuota.bytes(dataBytes: 9_000) == 5_000)
        #expect(try settings("--quota-backend-bytes=-1").get().storeQuota.bytes(dataBytes: 9_000) == nil)
        let usual = try settings().get().storeQuota
        #expect(usual.bytes(dataBytes: 1 << 50) == 1 << 51)
        #expect(usual.bytes(dataBytes: 0, diskBytes: 9_000) == 3_000)
        #expect(usual.bytes(dataBytes: 0).map { $0 > 1 << 20 } == true)
    }

    @Test(
        "refuses in one sentence that names the flag",
        arguments: [
            ("--max-requests-inflight=-1", "--max-requests-inflight can not be negative value"),
            (
                "--disable=everything",
                #"--disable knows controllers, scheduler and cloud, not "everything""#
            ),
            ("--etcd-compaction-interval=-1s", "--etcd-compaction-interval takes no negative duration"),
            (
                "--audit-webhook-config-file=/nowhere/logs",
                "--audit-webhook-config-file /nowhere/logs: kubeconfig: cannot read /nowhere/logs"
            ),
            (
                "--storage-backend=etcd2",
                "--storage-backend has one value here: write --storage-backend=etcd3, or leave it out"
            ),
            ("--max-endpoints-per-slice=0", "--max-endpoints-per-slice takes 1 to 1000"),
            ("--kubernetes-service-node-port=443", "--kubernetes-service-node-port takes 0, or a port in 30000-32767"),
            ("--simulated-run-duration=-1s", "--simulated-run-duration takes no negative duration"),
            ("--tls-min-version=VersionTLS11", "--tls-min-version takes VersionTLS12 or VersionTLS13"),
            (
                "--tls-cipher-suites=AES128-SHA",
                "--tls-cipher-suites takes names such as TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, not \"AES128-SHA\""
            ),
            ("--tracing-config-file=a", "--tracing-config-file is not supported: Martlet writes no traces"),
            ("--audit-log-mode=never", "--audit-log-mode takes batch, blocking or blocking-strict"),
            ("--audit-log-version=v2", "--audit-log-version takes audit.k8s.io/v1"),
            ("--audit-log-maxage=-1", "--audit-log-maxage -1 can't be a negative number"),
            (
                "--audit-policy-file=/nowhere/policy.yaml",
                "--audit-policy-file cannot read /nowhere/policy.yaml: No such file or directory"
            ),
            (
                "--oidc-issuer-url=https://issuer.test",
                "--oidc-issuer-url and --oidc-client-id must be given together, if there is any flag --oidc-..."
            ),
            (
                "--encryption-provider-config=/nowhere",
                "--encryption-provider-config cannot read /nowhere: No such file or directory"
            ),
            (
                "--encryption-provider-config-automatic-reload=true",
                "--encryption-provider-config-automatic-reload must be set with --encryption-provider-config"
            ),
            (
                "--initial-cluster=x",
                #"--initial-cluster takes NAME=https://HOST:PORT,..., not "x""#
            ),
            (
                "--service-account-jwks-uri=http://keys.test/jwks",
                "--service-account-jwks-uri requires https scheme, parsed as: http://keys.test/jwks"
            ),
            (
                "--service-account-max-token-expiration=59m",
                "--service-account-max-token-expiration takes 0, or 1 hour to 2^32 seconds"
            ),
            ("--join=x", #"--join takes https://HOST:PORT, not "x""#),
            (
                "--join-token=correct-horse-battery-staple",
                "--join-token goes with --join or --initial-cluster"
            ),
            ("--peer-listen=x", #"--peer-listen takes ADDRESS:PORT, not "x""#),
            ("--election-timeout=149", "--election-timeout takes 150 to 2500 milliseconds"),
            ("--election-timeout=2501", "--election-timeout takes 150 to 2500 milliseconds"),
            ("--nonsense=x", "martlet: Unknown option '--nonsense'"),
            ("--feature-gates=WatchList", "--feature-gates missing bool value for WatchList"),
            ("--feature-gates=Nonsense=true", "--feature-gates unrecognized feature gate: Nonsense"),
            (
                "--feature-gates=WatchList=maybe",
                "--feature-gates invalid value of WatchList=maybe, "
                    + #"err: strconv.ParseBool: parsing "maybe": invalid syntax"#
            ),
            (
                "--feature-gates=WatchList=true,AuthorizeWithSelectors=false",
                "--feature-gates cannot "
                    + "set feature gate AuthorizeWithSelectors to false, feature is locked to true"
            ),
            (
                "--feature-gates=GangScheduling=true",
                "--feature-gates GangScheduling is enabled, but depends on features that are disabled: "
                    + "[GenericWorkload]"
            ),
            (
                "--feature-gates=Nonsense=true,GitRepoVolumeDriver=true",
                "--feature-gates [cannot set feature gate GitRepoVolumeDriver to true, feature is locked to false, "
                    + "unrecognized feature gate: Nonsense]"
            ),
            (
                "--feature-gates=CBORServingAndStorage=true",
                "--feature-gates cannot set feature gate CBORServingAndStorage to true, "
                    + "Martlet does not have this feature"
            ),
            (
                "--feature-gates=WatchList=false",
                "--feature-gates cannot set feature gate WatchList to false, Martlet cannot switch this feature off"
            ),
            ("--feature-gates=wardle:BanFlunder=true", "--feature-gates component not registered: wardle"),
            (
                "--runtime-config=batch/v2alpha1=true",
                #"--runtime-config takes API versions of Kubernetes v1.36, not "batch/v2alpha1""#
            ),
            (
                "--runtime-config=scheduling.k8s.io/v1alpha2=perhaps",
                #"--runtime-config takes true or false for scheduling.k8s.io/v1alpha2, not "perhaps""#
            ),
        ])
    func refusals(word: String, expected: String) { #expect(refusal(word) == expected) }

    @Test(
        "refuses an OpenID Connect issuer that cannot be meant",
        arguments: [
            (
                "--oidc-issuer-url=http://issuer.test",
                #"--oidc-issuer-url takes an https:// URL, not "http://issuer.test""#
            ),
            ("--oidc-issuer-url=https://a:b@issuer.test", "--oidc-issuer-url must not contain a username or password"),
            ("--oidc-issuer-url=https://issuer.test?a=b", "--oidc-issuer-url must not contain a query"),
            ("--oidc-issuer-url=https://:443", "--oidc-issuer-url has no host, or no valid port"),
            (
                "--oidc-issuer-url=https://kubernetes.default.svc",
                "--oidc-issuer-url must not be one of --service-account-issuer"
            ),
            (
                "--oidc-signing-algs=RS256,HS256",
                "--oidc-signing-algs knows RS256, RS384, RS512, ES256, ES384, ES512, PS256, PS384, PS512, "
                    + #"not "HS256""#
            ),
            ("--oidc-required-claim=hd", #"--oidc-required-claim takes CLAIM=VALUE, not "hd""#),
        ])
    func openIDRefusals(word: String, expected: String) {
        let result = settings("--oidc-issuer-url=https://issuer.test", "--oidc-client-id=martlet", word)
        let error = #expect(throws: SettingError.self) { try result.get() }
        #expect(error.map { "\($0)" } == expected)
    }

    @Test("takes feature gates that say what is so")
    func gates() throws {
        _ = try settings("--feature-gates=WatchList=true, AllAlpha=false").get()
        // Those of kubelets and of the inner workings of Kubernetes' programs have no effect.
        _ = try settings("--feature-gates=kube:MemoryQoS=true,BtreeWatchCache=true,OpportunisticBatching=false").get()
    }

    @Test("switches features, one at a time and by their stage")
    func features() throws {
        func features(_ gates: String) throws -> Features {
            try settings("--feature-gates=\(gates)", "--runtime-config=api/all=true").get().optionalAPIs.features
        }
        #expect(try features("EnvFiles=false")["EnvFiles"] == false)
        #expect(try features("EnvFiles=false")["HostnameOverride"])
        let alpha = try features("AllAlpha=true,ContainerStopSignals=false")
        #expect(alpha.has(.gangScheduling) && !alpha["ContainerStopSignals"] && !alpha["CBORServingAndStorage"])
        #expect(try features("AllBeta=false")["HostnameOverride"] == false)
    }

    @Test("has groups of pods if both the version of the API and the feature gate are on")
    func podGroups() throws {
        let (version, gates) = (
            "--runtime-config=v1,scheduling.k8s.io/v1alpha2=true", "--feature-gates=GenericWorkload=true"
        )
        #expect(try settings(version).get().optionalAPIs.hasPodGroups == false)
        #expect(try settings(gates).get().optionalAPIs.hasPodGroups == false)
        #expect(try settings(version, gates).get().optionalAPIs.hasPodGroups)
        #expect(try settings(version, gates).get().placesGangs == false)
        #expect(try settings(version, gates + ",GangScheduling=true").get().placesGangs)
    }

    @Test("says which cloud there is: none, the local one, or one with a program of its own")
    func clouds() throws {
        func hasCloud(_ words: String...) throws -> Bool {
            try Settings(command(words)).controllers.cloud != nil
        }
        #expect(try !hasCloud())
        #expect(try hasCloud("--simulated-nodes=1"))
        #expect(try hasCloud("--load-balancer-cidr=192.0.2.0/28"))
        #expect(try !hasCloud("--simulated-nodes=1", "--cloud-provider=external"))
        #expect(try !hasCloud("--load-balancer-cidr=192.0.2.0/28", "--disable=cloud"))
    }

    @Test("has the settings of autoscalers and of forced detach")
    func autoscalers() throws {
        let words = [
            "tolerance=0.05", "downscale-stabilization=0", "cpu-initialization-period=1m", "initial-readiness-delay=5s",
        ].map { "--horizontal-pod-autoscaler-\($0)" }
        let settings = try Settings(command(words + ["--disable-force-detach-on-timeout=true"])).controllers
        #expect(!settings.forcesDetach)
        #expect(settings.autoscalers.tolerance == 0.05)
        #expect(settings.autoscalers.downscaleWindow == .zero)
        #expect(settings.autoscalers.cpuInitializationPeriod == .seconds(60))
        #expect(settings.autoscalers.initialReadinessDelay == .seconds(5))
    }

    @Test("simulates up to 100,000 nodes, whose leases last as long as asked")
    func nodes() throws {
        let words = ["--simulated-nodes=100000", "--node-monitor-grace-period=4m"]
        let settings = try Settings(command(words + ["--node-lease-duration-seconds=240"]))
        #expect(settings.simulatedNodes == 100_000)
        #expect(settings.nodeTemplate.leaseSeconds == 240)
        #expect(refusal("--simulated-nodes=100001") == "--simulated-nodes takes 0 to 100000")
    }

    @Test(
        "says what simulated nodes need",
        arguments: [
            (
                "--simulated-nodes=1 --node-lease-duration-seconds=200",
                "--node-lease-duration-seconds 200 needs --node-monitor-grace-period=200s at least"
            ),
            ("--simulated-nodes=1 --node-lease-duration-seconds=0", "--node-lease-duration-seconds takes 1 to 86400"),
            (
                "--simulated-nodes=40000 --service-cluster-ip-range=100.64.0.0/16",
                "--service-cluster-ip-range 100.64.0.0/16 overlaps 100.64.0.0/10, which the pods of 40000 simulated nodes"
            ),
        ])
    func nodeRefusals(words: String, problem: String) throws {
        let command = try command(words.split(separator: " ").map(String.init))
        let error = #expect(throws: SettingError.self) { try Settings(command) }
        #expect(try #require(error).description.hasPrefix(problem))
    }

    @Test(
        "refuses settings of controllers that cannot be used",
        arguments: [
            ("--cloud-provider=aws", "takes external, not \"aws\""),
            ("--load-balancer-cidr=192.0.2.1/28", "takes an IPv4 range"),
            ("--cluster-signing-duration=5m", "takes 10m at least"),
            ("--allocate-node-cidrs=true", "needs --cluster-cidr"),
            ("--terminated-pod-gc-threshold=-1", "takes no negative number"),
            ("--node-monitor-grace-period=0", "takes 1s at least"),
            ("--node-startup-grace-period=0", "takes 1s at least"),
            ("--node-eviction-rate=-0.1", "takes nodes per second"),
            ("--secondary-node-eviction-rate=inf", "takes nodes per second"),
            ("--horizontal-pod-autoscaler-tolerance=nan", "takes a fraction from 0 on"),
            ("--horizontal-pod-autoscaler-downscale-stabilization=25h", "takes 24h at most"),
            ("--horizontal-pod-autoscaler-initial-readiness-delay=-1s", "takes 0s at least"),
            ("--unhealthy-zone-threshold=55", "takes a share from 0 to 1"),
            ("--large-cluster-size-threshold=-1", "takes no negative number"),
        ])
    func controllers(word: String, problem: String) throws {
        let text = try #require(self.refusal(word))
        #expect(text.hasPrefix(word.prefix { $0 != "=" }) && text.contains(problem))
    }
}

@Suite("The file of settings")
struct ConfigFileTests {
    private func words(_ yaml: String) throws -> [String] {
        try ConfigFile(Array(yaml.utf8), path: "f").words(for: Serve.parseQuickly([]))
    }

    @Test(
        "has one certificate in a list, or several",
        arguments: [
            ("[a.crt, a.key]", ["a.crt,a.key"]), ("[a, 'b:x', z]", ["a,b:x,z"]), ("['a,b:x', z]", ["a,b:x,z"]),
            ("['a,b', 'c,d:x,z']", ["a,b", "c,d:x,z"]), ("[[a, b], [c, d]]", ["a,b", "c,d"]),
        ])
    func namedCertificates(_ list: String, _ values: [String]) throws {
        #expect(try words("tls-sni-cert-key: \(list)") == values.map { "--tls-sni-cert-key=\($0)" })
    }

    @Test("has a claim with commas as a list, and a quantity as any integer")
    func otherForms() throws {
        #expect(
            try words("oidc-required-claim: [[a=b, c], d=e]") == ["a=b,c", "d=e"].map { "--oidc-required-claim=\($0)" })
        #expect(try words("node-memory: 8_000") == ["--node-memory=8000"])
    }

    @Test("has flags by their names")
    func flags() throws {
        #expect(
            try words(
                """
                # Comments are welcome.
                listen: 127.0.0.1:0
                simulated-nodes: 3
                anonymous-auth: false
                disable: [scheduler, cloud]
                """) == [
                    "--anonymous-auth=false", "--disable=scheduler,cloud", "--listen=127.0.0.1:0",
                    "--simulated-nodes=3",
                ])
        #expect(try words("") == [])
    }

    @Test("takes the value of every flag as the command line does")
    func everyFlag() throws {
        let serve = try Serve.parseQuickly([])
        var (yaml, line): ([String], [String]) = ([], [])
        for (name, kind) in FlagValues.kinds(of: serve) where name != "config" {
            if kind == .switch {
                #expect(try words("\(name): false") == [])
                yaml.append("\(name): true")
                line.append("--\(name)")
                continue
            }
            let values =
                switch kind {
                case .text, .texts: ["a b", "1.10", "007", "yes", "1e3", "0x1F", "2024-01-02", "10.0.0.0/8"]
                case .bool, .switch: ["true", "false"]
                case .fraction: ["0.1", "2"]
                case .integer: ["3", "4294967296"]
                }
            for value in values {
                let isQuantity: Bool = name == "node-cpu" || name == "node-memory"
                let integers: [String: String] = isQuantity ? ["1e3": "1000", "0x1F": "31"] : [:]
                let text: String = integers[value] ?? value
                let expected = try? GoCommandLine.translated(["--\(name)=\(text)"], for: "serve")
                #expect((try? words("\(name): \(value)")) == expected, "\(name): \(value)")
            }
            guard (try? words("\(name): \(values[0])")) != nil else { continue }
            yaml.append("\(name): \(values[0])")
            line += ["--\(name)", values[0]]
        }
        #expect(yaml.count > 150)
        let read = try Serve.parse(words(yaml.joined(separator: "\n")))
        let given = try Serve.parse(GoCommandLine.translated(line, for: "serve"))
        #expect(FlagValues.all(of: read) == FlagValues.all(of: given))
    }

    @Test("has YAML's spellings of numbers and Booleans where a flag takes these")
    func spellings() throws {
        #expect(
            try words("{anonymous-auth: no, simulated-nodes: 1_000, service-account-key-file: [a, b]}") == [
                "--anonymous-auth=false", "--service-account-key-file=a", "--service-account-key-file=b",
                "--simulated-nodes=1000",
            ])
    }

    @Test("may have the scheduler's configuration, alone or beside flags")
    func scheduler() throws {
        let configuration = """
            apiVersion: kubescheduler.config.k8s.io/v1
            kind: KubeSchedulerConfiguration
            profiles: [{schedulerName: tight}]
            """
        for yaml in [configuration, configuration + "\n---\nname: a", "name: a\n---\n" + configuration] {
            #expect(try words(yaml) == (yaml == configuration ? [] : ["--name=a"]))
            let scheduler = try ConfigFile(Array(yaml.utf8), path: "f").scheduler()
            #expect(scheduler.profiles.keys.sorted() == ["tight"])
        }
        let error = #expect(throws: SettingError.self) {
            try ConfigFile(Array((configuration + "\nplugins: []").utf8), path: "f").scheduler()
        }
        #expect(error.map { "\($0)" } == "--config f: plugins: is not supported")
    }

    @Test("counts for less than the command line")
    func precedence() throws {
        let command = try Martlet.parseAsRoot(
            ["serve"] + words("{simulated-nodes: 3, name: a}") + ["--name=b"])
        let serve = try #require(command as? Serve)
        #expect(serve.simulatedNodes == 3)
        #expect(serve.name == "b")
    }

    @Test(
        "says what is wrong with it",
        arguments: [
            ("- a", "--config f: takes a map of settings"),
            (
                "listen: {a: b}",
                "--config f: line 1: listen takes a text, a number, true, false or a list of these"
            ),
            ("config: g", "--config f: a file of settings names no other one"),
            ("tracing-config-file: a", "--tracing-config-file is not supported: Martlet writes no traces"),
            (
                "{kind: KubeletConfiguration}",
                "--config f: settings of the kind KubeletConfiguration are not supported"
            ),
            ("a: b\n---\nc: d", "--config f: takes one document, found 2"),
        ])
    func refusals(yaml: String, expected: String) {
        let error = #expect(throws: SettingError.self) { try words(yaml) }
        #expect(error.map { "\($0)" } == expected)
    }
}
