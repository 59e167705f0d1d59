using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Benchmarks.Raft;

/// <summary>Three daemons, with the defaults for heartbeat and election.</summary>
/// <param name="program">null for the binary under test</param>
internal sealed class ThreeManagers(string? program = null) : IAsyncDisposable
{
    private readonly List<DaemonProcess> _managers = [];

    /// <summary>Another binary to compare with, or null.</summary>
    public static string? Baseline => Environment.GetEnvironmentVariable("SWARMNET_BENCH_BASELINE") is { Length: > 0 } path ? path : null;

    public IReadOnlyList<DaemonProcess> All => _managers;

    public async Task StartAsync()
    {
        for (var host = 1; host <= 3; host++)
            _managers.Add(await DaemonProcess.StartAsync(new DaemonSetup { Hostname = $"m{host}", Program = program ?? Programs.Swarmnet }));
        var address = await _managers[0].InitAsync();
        var token = (await _managers[0].SwarmnetAsync("join-token", "-q", "manager")).Succeeded();
        foreach (var manager in _managers.Skip(1))
            (await manager.SwarmnetAsync("join", "--token", token, address)).Succeeded();
        await WaitCompleteAsync();
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var manager in _managers)
            await manager.DisposeAsync();
    }

    /// <summary>All have a vote, and all see the others.</summary>
    public async Task WaitCompleteAsync()
    {
        foreach (var manager in _managers)
            await Eventually.Get("three managers with a vote", () => manager.Api.ReadAsync("/info"),
                info => (int?)info["Swarm"]!["Quorum"]?["Voters"] == 3 && (int?)info["Swarm"]!["Quorum"]!["Reachable"] == 3
                    && (int?)info["Swarm"]!["Managers"] == 3);
    }

    public async Task<DaemonProcess> LeaderAsync()
    {
        var nodes = await Eventually.Get("a leader", () => _managers[0].Api.ReadAsync("/nodes"), all => Leader(all) is not null);
        return _managers[int.Parse(Leader(nodes)![1..], null) - 1];
    }

    private static string? Leader(JsonNode nodes) => (string?)nodes.AsArray()
        .SingleOrDefault(node => (bool?)node!["ManagerStatus"]?["Leader"] == true)?["Description"]!["Hostname"];
}
