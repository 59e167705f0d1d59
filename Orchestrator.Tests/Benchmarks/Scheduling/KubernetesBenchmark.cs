using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Net.Http.Headers;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Benchmarks.Scheduling;

/// <summary>One manager beside one control plane of Kubernetes without client rate limits. Both flush to the same disk,
/// and are called over TLS with a token. Their nodes are ready, but have no agent, so only the control planes work.
/// </summary>
[Explicit, Category("Benchmark"), NonParallelizable]
internal sealed class KubernetesBenchmark
{
    private const string Namespace = "namespaces/default";

    private static readonly int Nodes = BenchmarkSize.Of(50, smoke: 2);
    private static readonly int Replicas = BenchmarkSize.Of(1000, smoke: 10);

    [Test]
    public async Task Submission_until_all_replicas_are_assigned()
    {
        var programs = Path.GetDirectoryName(await LabTools.RequireAsync("kubernetes", "kube-apiserver"))!;
        await using var lab = await Lab.HostsAsync(3);
        await using var manager = await DaemonProcess.StartAsync(
            LabCluster.SetupOf(lab, 1, "process") with { MoreArguments = ["--host", "tls://127.0.0.1:2376"] });
        using var ours = ClientOf(lab.Host(1), 2376, await StartSwarmnetAsync(lab, manager));
        var token = RandomNumberGenerator.GetHexString(32);
        using var kubernetes = ClientOf(lab.Host(2), 6443, token);
        int[] servers = [manager.Pid, .. await StartKubernetesAsync(lab, programs, kubernetes, token)];

        await PeerHost.CompareAsync(
            "kubernetes.assign", rounds: 3,
            round => MeasureAsync(() => AssignTasksAsync(ours, $"app{round}")),
            round => MeasureAsync(() => AssignPodsAsync(kubernetes, $"app{round}")));

        async Task<TimeSpan> MeasureAsync(Func<Task> assign)
        {
            var took = await PeerHost.TimeAsync(assign);
            await ProcessUsage.SettleAsync(servers);
            return took;
        }
    }

    /// <summary>No event reports an assignment, so this polls the tasks, which costs swarmnet some time.</summary>
    private static async Task AssignTasksAsync(HttpClient api, string name)
    {
        var service = ServiceSpecs.Service(name, Replicas, "app:1");
        service["TaskTemplate"]!["Resources"] = JsonNode.Parse("""{"Reservations": {"NanoCPUs": 1000000, "MemoryBytes": 8388608}}""");
        await api.CreateAsync("/services/create", service);
        using var pause = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        while ((await api.GetByteArrayAsync($$"""/tasks?filters={"service":["{{name}}"]}""")).AsSpan().Count("\"State\":\"assigned\""u8) < Replicas)
            await pause.WaitForNextTickAsync();
    }

    /// <summary>A watch reports the metadata of each pod that is bound to a node.</summary>
    private static async Task AssignPodsAsync(HttpClient api, string name)
    {
        await api.CreateAsync($"/apis/apps/v1/{Namespace}/deployments", JsonNode.Parse($$"""
            {"metadata": {"name": "{{name}}"}, "spec": {"replicas": {{Replicas}}, "selector": {"matchLabels": {"app": "{{name}}"} },
              "template": {"metadata": {"labels": {"app": "{{name}}"} }, "spec": {"automountServiceAccountToken": false,
                "containers": [{"name": "app", "image": "app:1", "resources": {"requests": {"cpu": "1m", "memory": "8Mi"} } }] } } } }
            """)!);
        HashSet<string> bound = [];
        while (bound.Count < Replicas) // the server may end a watch in a burst
        {
            using var request = new HttpRequestMessage(
                HttpMethod.Get, $"/api/v1/{Namespace}/pods?watch=1&labelSelector=app={name}&fieldSelector=spec.nodeName!=");
            request.Headers.Accept.ParseAdd("application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1");
            using var response = await api.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
            using var events = new StreamReader(await response.EnsureSuccessStatusCode().Content.ReadAsStreamAsync());
            while (bound.Count < Replicas && await events.ReadLineAsync() is { } line)
                bound.Add((string?)JsonNode.Parse(line)!["object"]!["metadata"]?["name"] ?? throw new AssertionException(line));
        }
    }

    /// <summary>Real workers join, and are then killed under a heartbeat timeout of an hour.</summary>
    /// <returns>an administrator's token</returns>
    private static async Task<string> StartSwarmnetAsync(Lab lab, DaemonProcess manager)
    {
        (await manager.SwarmnetAsync(
            "init", "--advertise-addr", lab.Address(1), "--availability", "drain", "--suspect-after", "59m", "--down-after", "1h")).Succeeded();
        var token = (await manager.SwarmnetAsync("join-token", "-q", "worker")).Succeeded();
        for (var n = 0; n < Nodes; n++)
        {
            await using var worker = await DaemonProcess.StartAsync(LabCluster.SetupOf(lab, 3, "process") with { Hostname = $"node{n}" });
            (await worker.SwarmnetAsync("join", "--token", token, $"{lab.Address(1)}:2377")).Succeeded();
            await Eventually.Get("a ready node", () => manager.Api.ReadAsync($"/nodes/{worker.Hostname}"), node => (string?)node["Status"]!["State"] == "ready");
            await worker.Kill9Async();
        }
        return (await manager.SwarmnetAsync("user", "create", "bench", "--role", "admin", "--token")).Succeeded().Split('\n')[^1];
    }

    /// <returns>the ids of its processes</returns>
    private static async Task<int[]> StartKubernetesAsync(Lab lab, string programs, HttpClient api, string token)
    {
        const string Etcd = "http://127.0.0.1:2379", Server = "https://127.0.0.1:6443";
        var home = Directory.CreateDirectory($"{lab.Directory}/kubernetes").FullName;
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        await File.WriteAllTextAsync($"{home}/key", key.ExportECPrivateKeyPem());
        await File.WriteAllTextAsync($"{home}/tokens", $"{token},bench,bench,system:masters\n");
        await File.WriteAllTextAsync($"{home}/config", $$"""
            apiVersion: v1
            kind: Config
            current-context: lab
            clusters: [{name: lab, cluster: {server: "{{Server}}", certificate-authority: {{home}}/apiserver.crt} }]
            users: [{name: lab, user: {token: "{{token}}"} }]
            contexts: [{name: lab, context: {cluster: lab, user: lab} }]
            """);
        List<int> processes =
        [
            PeerHost.Start(lab, 2, "etcd", $"--data-dir={home}/etcd", $"--listen-client-urls={Etcd}", $"--advertise-client-urls={Etcd}"),
            PeerHost.Start(
                lab, 2, $"{programs}/kube-apiserver", $"--etcd-servers={Etcd}", "--bind-address=127.0.0.1", $"--advertise-address={lab.Address(2)}",
                $"--cert-dir={home}", $"--token-auth-file={home}/tokens", "--authorization-mode=RBAC", $"--service-account-key-file={home}/key",
                $"--service-account-signing-key-file={home}/key", $"--service-account-issuer={Server}",
                "--service-cluster-ip-range=172.30.0.0/24", "--endpoint-reconciler-type=none"),
        ];
        await Eventually.Get("the API server", () => api.GetStringAsync("/readyz"), text => text == "ok");
        string[] common = [$"--kubeconfig={home}/config", "--leader-elect=false", "--secure-port=0", "--kube-api-qps=10000", "--kube-api-burst=10000"];
        processes.Add(PeerHost.Start(lab, 2, $"{programs}/kube-scheduler", common));
        processes.Add(PeerHost.Start(
            lab, 2, $"{programs}/kube-controller-manager", [.. common, "--node-monitor-grace-period=1h", $"--flex-volume-plugin-dir={home}/plugins"]));
        var (size, now) = ("""{"cpu": "2", "memory": "16Gi", "pods": "10000"}""", $"{TimeProvider.System.GetUtcNow().UtcDateTime:s}Z");
        for (var n = 0; n < Nodes; n++)
            await api.CreateAsync("/api/v1/nodes", JsonNode.Parse($$"""
                {"metadata": {"name": "node{{n}}", "labels": {"kubernetes.io/hostname": "node{{n}}", "kubernetes.io/os": "linux"} },
                  "status": {"capacity": {{size}}, "allocatable": {{size}},
                    "conditions": [{"type": "Ready", "status": "True", "lastHeartbeatTime": "{{now}}", "lastTransitionTime": "{{now}}"}] } }
                """)!);
        await Eventually.Get("the service account", () => api.ReadAsync($"/api/v1/{Namespace}/serviceaccounts/default"), _ => true);
        await Eventually.Get("nodes without taints", () => api.ReadAsync("/api/v1/nodes"), nodes => nodes["items"]!.AsArray().All(node => node!["spec"]!["taints"] is null));
        return [.. processes];
    }

    [SuppressMessage("Security", "CA5359", Justification = "The servers are this benchmark's, on the loopback of its lab.")]
    private static HttpClient ClientOf(NetworkSpace host, int port, string token) => new(new SocketsHttpHandler
    {
        UseProxy = false,
        SslOptions = { RemoteCertificateValidationCallback = (_, _, _, _) => true },
        ConnectCallback = async (_, ct) =>
        {
            var socket = host.Tcp();
            socket.NoDelay = true;
            await socket.ConnectAsync(IPAddress.Loopback, port, ct);
            return new NetworkStream(socket, ownsSocket: true);
        },
    })
    {
        BaseAddress = new Uri($"https://127.0.0.1:{port}"),
        DefaultRequestHeaders = { Authorization = new AuthenticationHeaderValue("Bearer", token) },
    };
}
