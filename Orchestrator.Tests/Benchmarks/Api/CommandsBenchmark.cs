using System.Security.Cryptography;

namespace Orchestrator.Tests.Benchmarks.Api;

/// <summary>Commands in a cluster of 10 services, and again after it has grown to 1,000. Swarm mode on the same engine
/// gets the same stacks, and takes turns with swarmnet where Docker's client has the command.</summary>
[Explicit, Category("Benchmark"), NonParallelizable]
internal sealed class CommandsBenchmark
{
    private const string Deploy = "--resolve-image never -c {files}";

    private static readonly int Runs = BenchmarkSize.Of(9, smoke: 1);
    private static readonly int LargeStack = BenchmarkSize.Of(295, smoke: 6);
    private static readonly int OtherStacks = BenchmarkSize.Of(70, smoke: 1);
    private static readonly int Megabytes = BenchmarkSize.Of(100, smoke: 1);

    /// <summary>The stack <c>app</c> has five running services, and never changes. Docker's is named <c>peer</c>,
    /// because an engine has one network of each name.</summary>
    private static readonly (string Name, string Ours, string? Docker)[] Commands =
    [
        ("service_ps", "service ps app_s0", "service ps peer_s0"),
        ("stack_ps", "stack ps app", "stack ps peer"),
        ("node_ps", "node ps", "node ps"),
        ("service_ls", "service ls", "service ls"),
        ("stack_ls", "stack ls", "stack ls"),
        ("service_logs", "service logs app_s0", "service logs peer_s0"),
        ("cp_from_task", "cp app_s0:/file {files}/copy", "cp {container}:/file {files}/copy"),
        ("stack_deploy", $"stack deploy --detach {Deploy}/app.yaml app", $"stack deploy --detach {Deploy}/peer.yaml peer"),
        ("stack_deploy_one_service", $"stack deploy --detach {Deploy}/big.yaml big s0", null),
        ("stack_diff", $"stack diff {Deploy}/app.yaml app", null),
        ("stack_diff_json", $"stack diff --format json {Deploy}/app.yaml app", null),
        ("stack_config", "stack config app", null),
        ("stack_rollback_dry_run", "stack rollback --dry-run --to 1 app", null),
        ("node_drain_dry_run", "node drain --dry-run host1", null),
        ("archived_service_logs", "service logs --since 1h app_s0", null),
        ("archived_stack_logs", "stack logs --since 1h --grep 999 --format json app", null),
        ("archived_logs", "logs --since 1h app_s0", null),
        ("route_logs_summary", "route logs --since 1h --summary", null),
        ("audit_search", "audit --search app", null),
        ("volume_ls", "volume ls", null),
        ("doctor", "doctor", null),
    ];

    [Test]
    public async Task Commands_in_a_small_and_a_large_cluster()
    {
        await using var cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, hosts: 1);
        await SwarmMode.StartAsync(cluster.Lab, hosts: 1);
        var (files, container) = (cluster.Manager.Scratch, "");
        using var engine = new ApiSocket(cluster.Lab.Socket(1));
        await DeployAsync("app", "peer", services: 5, replicas: 1);
        await DeployAsync("big", "large", services: 5, replicas: 0);
        for (var n = 0; n < 5; n++)
            await Task.WhenAll(cluster.Api.WaitRunningAsync($"app_s{n}", 1), engine.WaitRunningAsync($"peer_s{n}", 1));
        container = (await engine.RunningAsync("peer_s0")).Single().ContainerId;
        await File.WriteAllBytesAsync($"{files}/file", RandomNumberGenerator.GetBytes(Megabytes * 1_000_000));
        (await OursAsync("cp {files}/file app_s0:/")).Succeeded();
        (await DockerAsync("cp {files}/file {container}:/")).Succeeded();

        var small = await SweepAsync();
        await DeployAsync("big", "large", LargeStack, replicas: 0);
        for (var n = 0; n < OtherStacks; n++)
            await DeployAsync($"other{n}", $"another{n}", services: 10, replicas: 0);
        foreach (var (name, (ours, docker)) in await SweepAsync())
        {
            Figures.Report($"commands.{name}.ms", ours, "ms");
            Figures.Report($"commands.{name}.growth", ours / small[name].Ours, "ratio");
            if (docker is not null)
                Figures.Report($"commands.{name}.to_docker", ours / docker.Value, "ratio");
        }

        async Task<Dictionary<string, (double Ours, double? Docker)>> SweepAsync()
        {
            await ProcessUsage.SettleAsync(cluster.Manager.Pid, cluster.Lab.EnginePid(1));
            var medians = new Dictionary<string, (double, double?)>();
            foreach (var (name, line, dockerLine) in Commands)
            {
                List<double> ours = [], docker = [];
                for (var run = 0; run <= Runs; run++)
                {
                    var result = await OursAsync(line);
                    if (name != "doctor") // its findings in a lab are no failure of the command
                        result.Succeeded();
                    ours.Add(result.Took.TotalMilliseconds);
                    if (dockerLine is null)
                        continue;
                    (result = await DockerAsync(dockerLine)).Succeeded();
                    docker.Add(result.Took.TotalMilliseconds);
                }
                medians[name] = (Figures.Median(ours.Skip(1)), dockerLine is null ? null : Figures.Median(docker.Skip(1)));
            }
            return medians;
        }

        async Task DeployAsync(string stack, string dockerStack, int services, int replicas)
        {
            string[] lines = ["services:", .. Enumerable.Range(0, services).Select(n => $$$"""
                  s{{{n}}}: {image: "busybox:local", command: [sh, -c, "seq 1000; trap 'exit 0' TERM; sleep 36000 & wait"],
                    deploy: {replicas: {{{replicas}}}, endpoint_mode: dnsrr, labels: [swarmnet.pull=missing]}}
                """)];
            await File.WriteAllLinesAsync($"{files}/{stack}.yaml", lines);
            await File.WriteAllLinesAsync($"{files}/{dockerStack}.yaml", lines);
            (await OursAsync($"stack deploy --detach {Deploy}/{stack}.yaml {stack}")).Succeeded();
            (await DockerAsync($"stack deploy --detach {Deploy}/{dockerStack}.yaml {dockerStack}")).Succeeded();
        }

        Task<ProgramResult> OursAsync(string line) => cluster.Manager.SwarmnetAsync(Words(line));

        Task<ProgramResult> DockerAsync(string line) =>
            Programs.RunAsync("docker", ["-H", $"unix://{cluster.Lab.Socket(1)}", .. Words(line)]);

        string[] Words(string line) =>
            line.Replace("{files}", files, StringComparison.Ordinal).Replace("{container}", container, StringComparison.Ordinal).Split(' ');
    }
}
