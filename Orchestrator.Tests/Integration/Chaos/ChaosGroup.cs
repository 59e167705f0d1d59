using System.Text.RegularExpressions;
using Orchestrator.Raft.Log;
using Orchestrator.Tests.Integration.Raft;

namespace Orchestrator.Tests.Integration.Chaos;

/// <summary>The environment that a fault needs.</summary>
/// <param name="Hosts">each manager has its own network</param>
/// <param name="SmallDisk">the last manager's data directory is on a small disk</param>
internal readonly record struct Surroundings(bool Hosts = false, bool SmallDisk = false);

/// <summary>A group of managers, each a real daemon process.</summary>
internal sealed partial class ChaosGroup : IAsyncDisposable
{
    private readonly List<DaemonProcess> _managers = [];
    private readonly List<string> _nodes = [];

    private ChaosGroup(int snapshotEntries, int size) => (SnapshotEntries, Size) = (snapshotEntries, size);

    public int Size { get; }

    /// <summary>Log entries between snapshots.</summary>
    public int SnapshotEntries { get; }

    public IReadOnlyList<DaemonProcess> Managers => _managers;

    public IReadOnlyList<ApiSocket> Apis => [.. _managers.Select(manager => manager.Api)];

    /// <summary>Null without <see cref="Surroundings.Hosts"/>. Manager I is on host I + 1.</summary>
    public Lab? Lab { get; private set; }

    /// <summary>Null without <see cref="Surroundings.SmallDisk"/>.</summary>
    public SmallDisk? Disk { get; private set; }

    /// <summary>The number of elections won, counted from all managers' logs.</summary>
    public int Leaderships => _managers.Sum(manager => LeadsNow().Count(manager.ReadLog()));

    /// <summary>Skips the test if the environment is unavailable.</summary>
    public static async Task<ChaosGroup> StartAsync(
        Surroundings surroundings, int snapshotEntries, int size = 3, string? program = null)
    {
        var group = new ChaosGroup(snapshotEntries, size);
        try
        {
            if (surroundings.Hosts)
                group.Lab = await Lab.HostsAsync(size);
            if (surroundings.SmallDisk)
                group.Disk = await SmallDisk.MountAsync(96);
            await group.AssembleAsync(program ?? Programs.Swarmnet);
            return group;
        }
        catch
        {
            await TestContext.Out.WriteLineAsync(group.LastWords());
            await group.DisposeAsync();
            throw;
        }
    }

    /// <summary>The manager that reports itself as leader, confirmed by another manager.</summary>
    /// <param name="but">a manager to exclude; it is not queried</param>
    public async Task<DaemonProcess> LeaderAsync(DaemonProcess? but = null)
    {
        var queried = _managers.Where(manager => manager != but).ToArray();
        var name = await Eventually.Get(
            but is null ? "a leader" : "another leader",
            async () => AgreedBy(await Task.WhenAll(queried.Select(LeaderForAsync))),
            leader => leader is not null && (but is null || leader != NameOf(but)));
        return _managers.Single(manager => NameOf(manager) == name);
    }

    /// <summary>Waits until all managers reach each other and every node is ready.</summary>
    public async Task HealedAsync()
    {
        foreach (var manager in _managers)
            await manager.WaitReachableAsync(Size);
        await Eventually.Get("nodes that are all ready", () => _managers[0].Api.ReadAsync("/nodes"),
            nodes => nodes.AsArray().All(node => (string?)node!["Status"]!["State"] == "ready"));
    }

    public Task StartAgainAsync() => Task.WhenAll(_managers.Select(manager => manager.StartAgainAsync()));

    /// <summary>Kills all managers at once, so nothing more is appended to their logs.</summary>
    public Task Kill9Async() => Task.WhenAll(_managers.Select(manager => manager.Kill9Async()));

    /// <summary>Reads each manager's state from disk. All managers must be stopped.</summary>
    public ImmutableArray<RecoveredMember> Recover() =>
    [
        .. _managers.Select((manager, at) =>
            RecoveredMember.Open(LogOf(manager), _nodes[at])),
    ];

    /// <summary>Waits until each manager has a snapshot on disk.</summary>
    public Task HasSnapshotsAsync() => Eventually.True("a snapshot of every manager", () =>
        _managers.All(manager => DataFiles.Indexes(LogOf(manager), DataFiles.SnapshotSuffix) is not []));

    /// <summary>The tail of each manager's log, for diagnosis.</summary>
    public string LastWords() => string.Concat(_managers.Select(manager =>
        $"--- {NameOf(manager)}\n{string.Join('\n', manager.ReadLog().Split('\n').TakeLast(25))}\n"));

    public async ValueTask DisposeAsync()
    {
        foreach (var manager in _managers)
            await manager.DisposeAsync();
        _managers.Clear();
        if (Disk is not null)
            await Disk.DisposeAsync();
        if (Lab is not null)
            await Lab.DisposeAsync();
    }

    private async Task AssembleAsync(string program)
    {
        for (var at = 0; at < Size; at++)
            _managers.Add(DaemonProcess.Prepare(SetupOf(at) with { Program = program }));
        await StartAgainAsync();
        var address = await _managers[0].InitAsync(Lab?.Address(1) ?? "127.0.0.1");
        var token = (string)(await _managers[0].Api.ReadAsync("/swarm"))["JoinTokens"]!["Manager"]!;
        foreach (var manager in _managers.Skip(1))
            (await manager.SwarmnetAsync("join", "--token", token, address)).Succeeded();
        await HealedAsync();
        foreach (var manager in _managers)
            _nodes.Add((string)(await manager.Api.ReadAsync("/info"))["Swarm"]!["NodeID"]!);
    }

    private DaemonSetup SetupOf(int at) => new()
    {
        Prefix = Lab?.RunIn(at + 1) ?? [],
        Listen = Lab is null ? "127.0.0.1:0" : "0.0.0.0:2377",
        Hostname = $"m{at + 1}",
        DataDirectory = at == Size - 1 && Disk is not null ? Path.Combine(Disk.Path, "data") : null,
        MoreArguments = ["--raft-snapshot-entries", $"{SnapshotEntries}"],
    };

    private static string LogOf(DaemonProcess manager) => Path.Combine(manager.DataDirectory, "raft");

    private string NameOf(DaemonProcess manager) => $"m{_managers.IndexOf(manager) + 1}";

    /// <summary>Returns the leader named by itself and by a majority, or null.</summary>
    private string? AgreedBy(IReadOnlyCollection<KeyValuePair<string, string?>> reports) => reports
        .Where(report => report.Key == report.Value)
        .Select(report => report.Key)
        .FirstOrDefault(leader => reports.Count(report => report.Value == leader) > Size / 2);

    private async Task<KeyValuePair<string, string?>> LeaderForAsync(DaemonProcess manager)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(5));
        try
        {
            var answer = await manager.Api.SendAsync(HttpMethod.Get, "/nodes?consistency=stale", null, limit.Token);
            return new(NameOf(manager), answer.Status == 200 ? GroupReadings.Leader(answer.Json) : null);
        }
        catch (Exception exception) when (exception is HttpRequestException or IOException or OperationCanceledException)
        {
            return new(NameOf(manager), null);
        }
    }

    [GeneratedRegex("this manager is now the leader, in term")]
    private static partial Regex LeadsNow();
}
