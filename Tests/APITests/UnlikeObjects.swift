import SeededRandomness
import Wire

/// New objects of common kinds: typical ones, and random variations that are often invalid.
struct UnlikeObjects {
    var random: SeededRandom

    private static let container = """
        {"name":"main","image":"registry.example/app:1","args":["--a=<b>","é"],
         "ports":[{"name":"http","containerPort":8080},{"containerPort":443},{"containerPort":443,"protocol":"UDP"}],
         "env":[{"name":"B","value":"1"},{"name":"A","valueFrom":{"fieldRef":{"fieldPath":"metadata.name"}}},
                {"name":"A B","valueFrom":{"secretKeyRef":{"name":"s","key":"k"}}}],
         "envFrom":[{"configMapRef":{"name":"c"}}],
         "resources":{"limits":{"memory":"1024Mi","cpu":1},"requests":{"cpu":"0.5"}},
         "volumeMounts":[{"name":"scratch","mountPath":"/tmp"},{"name":"config","mountPath":"/etc/a","subPath":"a"}],
         "livenessProbe":{"httpGet":{"port":"http"}},"readinessProbe":{"tcpSocket":{"port":443},"periodSeconds":3},
         "securityContext":{"allowPrivilegeEscalation":false,"capabilities":{"drop":["ALL"]}}}
        """

    private static func template(_ restart: String) -> String {
        """
        "metadata":{"name":"x","creationTimestamp":null,"labels":{"tier":"b","app":"a"},"annotations":{"a.example/b":"\\"c\\""}},
        "spec":{"restartPolicy":"\(restart)","containers":[\(container),{"name":"helper","image":"helper"}],
          "initContainers":[{"name":"init","image":"i@sha256:1","restartPolicy":"Always"}],
          "volumes":[{"name":"scratch"},{"name":"config","configMap":{"name":"c","items":[{"key":"a","path":"a"}]}}],
          "imagePullSecrets":[{"name":"p"}],"nodeSelector":{"disk":"ssd"},"tolerations":[{"key":"a","operator":"Exists"}],
          "securityContext":{"runAsUser":1000,"seccompProfile":{"type":"RuntimeDefault"}}}
        """
    }

    private static func workload(_ kind: String) -> String {
        """
        {"apiVersion":"apps/v1","kind":"\(kind)","metadata":{"name":"x"},
         "spec":{"selector":{"matchLabels":{"app":"a"}},"template":{\(template("Always"))}}}
        """
    }

    static let typical: [String] =
        [
            #"{"apiVersion":"v1","kind":"Pod",\#(template("Always"))}"#,
            """
            {"apiVersion":"v1","kind":"Pod","metadata":{"generateName":"made-","finalizers":["a.example/b"],
              "ownerReferences":[{"apiVersion":"apps/v1","kind":"ReplicaSet","name":"r","uid":"1","controller":true}]},
             "spec":{"containers":[{"name":"c","image":"i"}],
              "topologySpreadConstraints":[{"maxSkew":1,"topologyKey":"a","whenUnsatisfiable":"DoNotSchedule","labelSelector":{}}],
              "affinity":{"podAntiAffinity":{"requiredDuringSchedulingIgnoredDuringExecution":[{"topologyKey":"a"}]}}},
             "status":{"phase":"Running","podIP":"10.0.0.1"}}
            """,
            #"{"apiVersion":"batch/v1","kind":"Job","metadata":{"name":"x"},"spec":{"template":{\#(template("Never"))}}}"#,
            #"{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"x"},"data":{"b":"1\n","a":""},"binaryData":{"c":"AA=="}}"#,
            """
            {"apiVersion":"coordination.k8s.io/v1","kind":"Lease","metadata":{"name":"x"},
             "spec":{"holderIdentity":"a","leaseDurationSeconds":40,"renewTime":"2026-01-01T00:00:00.123456Z"}}
            """,
            """
            {"apiVersion":"v1","kind":"Event","metadata":{"name":"x"},"involvedObject":{"namespace":"a","name":"p"},
             "reason":"Tested","source":{"component":"tests"},"firstTimestamp":"2026-01-01T01:00:00+01:00","count":1}
            """,
            """
            {"apiVersion":"events.k8s.io/v1","kind":"Event","metadata":{"name":"x"},"regarding":{"namespace":"a"},
             "eventTime":"2026-01-01T00:00:00.000001Z","type":"Normal","reason":"Tested","action":"Test",
             "reportingController":"tests","reportingInstance":"one"}
            """,
        ] + ["Deployment", "ReplicaSet", "StatefulSet", "DaemonSet"].map(workload)

    private static let texts = [
        "", "a", "app", "main", "init", "http", "scratch", "config", "/tmp", "../a", " a", "A", "é", "\"", "a!",
        "Always",
        "Never", "None", "TCP", "Exists", "NoExecute", "Indexed", "Unmasked", "Localhost", "Recreate", "linux",
        "windows",
        "kube-api-access-a", "/var/run/secrets/kubernetes.io/serviceaccount", "node.kubernetes.io/not-ready", "cpu",
        "memory", "a.example/gpu", "hugepages-2Mi", "beta.kubernetes.io/os", "kubernetes.io/config.mirror",
        "pod.beta.kubernetes.io/init-containers", "container.apparmor.security.beta.kubernetes.io/main",
        "seccomp.security.alpha.kubernetes.io/pod", "runtime/default", "a.b", "0%", "25%",
        String(repeating: "a", count: 64),
    ]

    /// Returns one of the typical objects with one to three changes.
    mutating func next() throws -> Message {
        let json = random.chance(permille: 400) ? Self.typical[0] : random.pick(Self.typical)
        var object = try ObjectCodec.decode(Array(json.utf8), .json).object
        for _ in 0...random.below(3) { change(&object) }
        return object
    }

    mutating func change(_ message: inout Message) {
        let present = message.fieldNumbers.compactMap(message.type.field)
        let nested = present.filter { $0.kind == .message && !$0.isMap }
        if !nested.isEmpty, random.chance(permille: 750) {
            let field = random.pick(nested + nested.filter { ["spec", "containers", "template"].contains($0.name) })
            guard case .list(var list)? = message[field.number] else {
                return message.modifyMessage(field.number) { change(&$0) }
            }
            guard case .message(var element) = list[0] else { return }
            change(&element)
            list[0] = .message(element)
            if random.chance(permille: 100) { list.reverse() }
            return message[field.number] = .list(list)
        }
        guard !message.type.fields.isEmpty else { return }
        let field = random.pick(present.isEmpty || random.chance(permille: 500) ? message.type.fields : present)
        switch message[field.number] {
        case .some where random.chance(permille: 200): message[field.number] = nil
        case .list(let list)? where random.chance(permille: 500): message[field.number] = .list(list + [list[0]])
        case let old where field.isList:
            let others: [Value] = if case .list(let list)? = old { list } else { [] }
            message[field.number] = value(for: field).map { .list(others + [$0]) }
        case let old where field.isMap:
            var map = if case .map(let map)? = old { map } else { ValueMap() }
            map[random.pick(Self.texts + map.entries.map(\.key))] = value(for: field)
            message[field.number] = .map(map)
        default: message[field.number] = value(for: field)
        }
    }

    private mutating func value(for field: Field) -> Value? {
        let number = Value.int(random.pick([-1, 0, 1, 2, 443, 8080, 70_000]))
        switch field.kind {
        case .string: return .string(random.pick(Self.texts))
        case .bool: return .bool(random.chance(permille: 600))
        case .int32, .int64: return number
        case .intOrString: return random.chance(permille: 500) ? number : .string(random.pick(Self.texts))
        case .quantity: return .string(random.pick(["0", "1", "-1", "100m", "1u", "2Mi", "3Gi"]))
        case .time, .microTime: return .timestamp(Timestamp(seconds: 1_700_000_000))
        case .message:
            guard var message = field.type.map(Message.init) else { return nil }
            for _ in 0..<random.below(3) { change(&message) }
            return .message(message)
        default: return nil
        }
    }
}
